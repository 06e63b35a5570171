"""Opens a file exclusively at several servers at once, and keeps it open. One cluster grants that only once.

Usage: smb-open.py SHARE FILE SECONDS ADDRESS…
Prints `ADDRESS granted TIME_MS` or `ADDRESS refused` for each server that answers within SECONDS.
"""

import os
import select
import signal
import sys
import time

from samba import NTSTATUSError, credentials
from samba.samba3 import libsmb_samba_internal as libsmb
from samba.samba3 import param

share, path, seconds, *addresses = sys.argv[1:]

READ_AND_WRITE = 0x3

settings = param.get_context()
settings.load('/etc/samba/smb.conf')
nobody = credentials.Credentials()
nobody.set_anonymous()

reader, writer = os.pipe()
children = []
for address in addresses:
    children.append(os.fork())
    if children[-1] == 0:
        try:
            connection = libsmb.Conn(address, share, settings, nobody)
            connection.create(path, DesiredAccess=READ_AND_WRITE, ShareAccess=0)
            os.write(writer, f'{address} granted {time.time() * 1000}\n'.encode())
        except NTSTATUSError:
            os.write(writer, f'{address} refused\n'.encode())
        signal.pause()

answers = ''
end = time.monotonic() + float(seconds)
while answers.count('\n') < len(addresses) and select.select([reader], [], [], max(0, end - time.monotonic()))[0]:
    answers += os.read(reader, 4096).decode()
for child in children:
    os.kill(child, signal.SIGKILL)
print(answers, end='')
