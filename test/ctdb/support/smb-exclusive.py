"""Clients of Samba that each ask for a file exclusively until they get it, and then append 10 records a second.

A client never opens the file again: it ends with its session. Two that are granted one file write over each other's records.

Usage: smb-exclusive.py SHARE ask|N NAME,ADDRESS,FILE…
  ask  the clients connect, and wait for the end of standard input before they ask
  N    they wait for it after so many records
Prints one JSON object a line: {"name", "atMs", "event"}. The events are "connected", "refused", "granted", "record" with
"text" and "sentMs", and "ended" with "error".
"""

import itertools
import json
import os
import sys
import time

from samba import NTSTATUSError, credentials, ntstatus
from samba.samba3 import libsmb_samba_internal as libsmb
from samba.samba3 import param

share, waits_at, *clients = sys.argv[1:]

LENGTH = 64
LARGEST_FILE = 1 << 20
PAUSE_S = 0.1
RECONNECT_S = 1
READ_AND_WRITE = 0x3
# Without an oplock, a write waits at a frozen database, which hides a loss. An exclusive one spares it that as a batch oplock
# does, and is not broken by a rival that is refused. This library drops its connection at a break.
OPLOCK = 0x2
# As long as a client of Windows waits for an answer (SessTimeout).
TIMEOUT_MS = 60_000

STATUS_NAMES = {value: key for key, value in vars(ntstatus).items() if key.startswith('NT_STATUS_')}

settings = param.get_context()
settings.load('/etc/samba/smb.conf')
nobody = credentials.Credentials()
nobody.set_anonymous()


def tell(event, **more):
    # One write, so that the lines of the clients do not mix.
    os.write(1, (json.dumps({'name': name, 'atMs': time.time() * 1000, 'event': event, **more}) + '\n').encode())


def wait_at(step):
    if step == waits_at:
        os.read(0, 1)


def connect():
    while True:
        try:
            connection = libsmb.Conn(address, share, settings, nobody)
            connection.settimeout(TIMEOUT_MS)
            tell('connected')
            return connection
        except NTSTATUSError:
            time.sleep(RECONNECT_S)


def ask(connection):
    while True:
        try:
            return connection, connection.create(path, CreateFlags=OPLOCK, DesiredAccess=READ_AND_WRITE, ShareAccess=0)
        except NTSTATUSError as error:
            if error.args[0] == ntstatus.NT_STATUS_SHARING_VIOLATION:
                tell('refused')
                time.sleep(PAUSE_S)
            else:
                connection.settimeout(1)  # for the library's farewell, which nobody may hear
                time.sleep(RECONNECT_S)
                connection = connect()


def append(connection, file):
    place = len(connection.read(file, 0, LARGEST_FILE))
    for count in itertools.count():
        wait_at(str(count))
        text, sent_ms = f'{name} {count}'.ljust(LENGTH - 1, '.'), time.time() * 1000
        connection.write(file, f'{text}\n'.encode(), place + count * LENGTH)
        tell('record', text=text, sentMs=sent_ms)
        time.sleep(PAUSE_S)


for client in clients:
    if os.fork() == 0:
        name, address, path = client.split(',')
        connection = connect()
        wait_at('ask')
        connection, file = ask(connection)
        tell('granted')
        try:
            append(connection, file)
        except NTSTATUSError as error:
            tell('ended', error=STATUS_NAMES.get(error.args[0], error.args[1]))
        os._exit(0)
for _ in clients:
    os.wait()
