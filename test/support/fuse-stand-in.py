#!/usr/bin/env python3
"""Serves a file or a directory by FUSE: fuse-stand-in.py PATH PIDFILE

A file of /proc is served as lxcfs serves /proc/uptime in a container: it counts from the start of this program. Another
file is served as it is, and can be run. One named *.stream cannot seek, and claims a size of 1. A directory is empty.
After SIGUSR1 the program stops itself, and is a file system that hangs: everything that asks it for something waits,
but can be killed. It ends with the process that started it.
"""

import ctypes
import os
import select
import signal
import stat
import struct
import sys
import time

GETATTR, OPEN, READ, STATFS, RELEASE, INIT, INTERRUPT, FORGET, BATCH_FORGET = 3, 14, 15, 17, 18, 26, 36, 2, 42
NO_REPLY = (FORGET, BATCH_FORGET, INTERRUPT)
ENOSYS = 38
FILE_MODE, DIRECTORY_MODE = stat.S_IFREG | 0o555, stat.S_IFDIR | 0o755
PR_SET_PDEATHSIG = 1
DIRECT_IO, NONSEEKABLE = 1, 4


def main():
    path, pid_file = sys.argv[1:]
    mode = DIRECTORY_MODE if os.path.isdir(path) else FILE_MODE
    libc = ctypes.CDLL(None, use_errno=True)
    libc.prctl(PR_SET_PDEATHSIG, signal.SIGKILL, 0, 0, 0)
    started = time.monotonic()
    if mode == DIRECTORY_MODE or path.startswith("/proc/"):
        content = None
    else:
        with open(path, "rb") as served:
            content = served.read()
    fuse = os.open("/dev/fuse", os.O_RDWR | os.O_CLOEXEC | os.O_NONBLOCK)
    options = f"fd={fuse},rootmode={mode:o},user_id=0,group_id=0,allow_other"
    if libc.mount(b"lxcfs", path.encode(), b"fuse.lxcfs", 0, options.encode()) != 0:
        raise OSError(ctypes.get_errno(), f"mount on {path}")
    signal.signal(signal.SIGUSR1, lambda *_: os.kill(os.getpid(), signal.SIGSTOP))
    with open(pid_file, "w") as out:
        out.write(str(os.getpid()))
    while True:
        # It stops only between requests. Not even SIGKILL ends the wait for one that was read (Linux, fs/fuse/dev.c).
        signal.pthread_sigmask(signal.SIG_UNBLOCK, [signal.SIGUSR1])
        select.select([fuse], [], [], 0.1)
        signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR1])
        try:
            request = os.read(fuse, 1 << 17)
        except BlockingIOError:
            continue
        _, opcode, unique = struct.unpack_from("<IIQ", request)
        if opcode in NO_REPLY:
            continue
        body = answer(opcode, request[40:], started, mode, content, path.endswith(".stream"))
        error, body = (0, body) if body is not None else (-ENOSYS, b"")
        os.write(fuse, struct.pack("<IiQ", 16 + len(body), error, unique) + body)


def answer(opcode, argument, started, mode, content, is_stream):
    """The body of a reply (linux/fuse.h); None for what it cannot do."""
    if opcode == INIT:
        # Version 7.8: short enough a reply for every kernel.
        return struct.pack("<IIIIHHI", 7, 8, 0, 0, 0, 0, 4096)
    if opcode == GETATTR:
        size = 1 if is_stream else len(content or b"")
        attributes = struct.pack("<QQQQQQIIIIIIIII", 1, size, 0, 0, 0, 0, 0, 0, 0, mode, 1, 0, 0, 0, 0)
        return struct.pack("<QII", 0, 0, 0) + attributes[:80]
    if opcode == OPEN:
        flags = DIRECT_IO | NONSEEKABLE if is_stream else DIRECT_IO if content is None else 0
        return struct.pack("<QII", 1, flags, 0)
    if opcode == READ:
        offset, size = struct.unpack_from("<QI", argument, 8)
        uptime = f"{time.monotonic() - started:.2f} 0.00\n".encode()
        return (uptime if content is None else content)[offset : offset + size]
    if opcode == STATFS:
        return bytes(80)
    # The wait for a FLUSH cannot be killed either. After one ENOSYS the kernel sends no more.
    return b"" if opcode == RELEASE else None


if __name__ == "__main__":
    main()
