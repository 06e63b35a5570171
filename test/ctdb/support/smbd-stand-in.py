"""Is an smbd to the fence: a client of ctdbd that leads a process group, has a database open, and has children.

Usage: smbd-stand-in.py DATABASE SESSIONS [SCRIPT ARGUMENT...]
Each session waits for a signal, and "ready" is printed when all are forked. Or each runs a script in Python.
All exit at the end of standard input.
"""

import os
import runpy
import signal
import socket
import sys

database, sessions, *command = sys.argv[1:]

with open('/proc/self/comm', 'w') as name:
    name.write('smbd')
file = open(database)
for _ in range(int(sessions)):
    if os.fork() == 0:
        if command:
            sys.argv = command
            runpy.run_path(command[0])
        signal.pause()
signal.signal(signal.SIGCHLD, signal.SIG_IGN)
ctdbd = socket.socket(socket.AF_UNIX)
ctdbd.connect(os.popen('/usr/libexec/ctdb/ctdb-path socket ctdbd').read().strip())
if not command:
    print('ready', flush=True)
sys.stdin.read()
os.killpg(0, signal.SIGKILL)
