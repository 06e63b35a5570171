"""A client of Samba that appends numbered records to a file and reads them back.

It speaks SMB by the library of smbclient, and opens the file exclusively, which CTDB's databases grant to one client of the whole
cluster at a time. A record counts once it has been read back; then its text goes to stdout. After an error the client connects
anew and looks whether the record is there before it writes it again.

Usage: smb-client.py ADDRESS SHARE NAME FILE open|keep
  open  opens the file for each record, on a new connection for each tenth; several clients can share the file
  keep  keeps the file open
Prints one JSON object a line: {"atMs", "record"} for each acknowledged record, {"atMs", "error"} for each error.
"""

import itertools
import json
import os
import sys
import time

from samba import NTSTATUSError, credentials, ntstatus
from samba.samba3 import libsmb_samba_internal as libsmb
from samba.samba3 import param

address, share, name, path, habit = sys.argv[1:]

LENGTH = 64
PAUSE_S = 0.2
READ_AND_WRITE = 0x3
# As long as a client of Windows waits for an answer (SessTimeout).
TIMEOUT_MS = 60_000

STATUS_NAMES = {value: key for key, value in vars(ntstatus).items() if key.startswith('NT_STATUS_')}

settings = param.get_context()
settings.load('/etc/samba/smb.conf')
nobody = credentials.Credentials()
nobody.set_anonymous()


def tell(**what):
    print(json.dumps({'atMs': time.time() * 1000, **what}), flush=True)


def connect():
    connection = libsmb.Conn(address, share, settings, nobody)
    connection.settimeout(TIMEOUT_MS)
    return connection


def open_alone(connection):
    while True:
        try:
            return connection.create(path, DesiredAccess=READ_AND_WRITE, ShareAccess=0)
        except NTSTATUSError as error:
            if error.args[0] != ntstatus.NT_STATUS_SHARING_VIOLATION:
                raise
            time.sleep(0.02)


def look_for(record, end):
    """Reads the records from `end` on; returns whether `record` is one of them, and where the next one goes."""
    is_there = False
    # The first line says where the records end: whoever did not have the file alone would write over another one's.
    size = int(connection.read(file, 0, LENGTH))
    while end < size:
        is_there = connection.read(file, end, LENGTH) == record or is_there
        end += LENGTH
    return is_there, end


number = 0
end = LENGTH
connection = file = None
while True:
    number += 1
    text = f'{name} {number:08} '
    text += os.urandom(LENGTH).hex()[: LENGTH - len(text) - 1]
    record = f'{text}\n'.encode()
    for attempt in itertools.count():
        try:
            connection = connection or connect()
            is_there, place = False, end
            if file is None:
                file = open_alone(connection)
                is_there, place = look_for(record, end)
            if not is_there:
                connection.write(file, record, place)
                found = connection.read(file, place, LENGTH)
                if found != record:
                    raise ValueError(f'wrote {record!r}, read {found!r}')
                place += LENGTH
                connection.write(file, f'{place:<{LENGTH - 1}}\n'.encode(), 0)
            if habit == 'open':
                connection.close(file)
                file = None
                if number % 10 == 0:
                    connection = None
            # Only here, so that after a failed close the record is looked for in its own place.
            end = place
            break
        except NTSTATUSError as error:
            tell(error=STATUS_NAMES.get(error.args[0], error.args[1]))
            if connection:
                connection.settimeout(1)  # for the library's farewell, which nobody may hear
            connection = file = None
            # The first new connection comes at once, as from Windows, and can meet a node that is just being stopped.
            if attempt > 0:
                time.sleep(PAUSE_S)
    tell(record=text)
    time.sleep(PAUSE_S)
