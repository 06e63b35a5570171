"""Locks one record of a database of CTDB, as an smbd does that waits for its storage, until SIGTERM.

Usage: lock-record.py FILE
Prints "locked" when it has the lock.
"""

import ctypes
import os
import signal
import sys

TDB_MUTEX_LOCKING = 4096


class Data(ctypes.Structure):
    _fields_ = [('bytes', ctypes.c_char_p), ('size', ctypes.c_size_t)]


tdb = ctypes.CDLL('libtdb.so.1')
tdb.tdb_open.restype = ctypes.c_void_p
database = ctypes.c_void_p(tdb.tdb_open(sys.argv[1].encode(), 0, TDB_MUTEX_LOCKING, os.O_RDWR, 0))
if not database or tdb.tdb_chainlock(database, Data(b'record', 6)) != 0:
    sys.exit(f'Cannot lock a record of {sys.argv[1]}')
print('locked', flush=True)
signal.pause()
