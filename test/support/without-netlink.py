#!/usr/bin/env python3
"""Runs a command as systemd's RestrictAddressFamilies=AF_INET AF_INET6 AF_UNIX does for netlink. For x86_64."""
import ctypes
import errno
import os
import socket
import struct
import sys

LOAD, JUMP_IF_EQUAL, RETURN = 0x20, 0x15, 0x06
SYS_SOCKET, PR_SET_SECCOMP, PR_SET_NO_NEW_PRIVS, MODE_FILTER = 41, 22, 38, 2
FILTER = [
    (LOAD, 0, 0, 0),  # the number of the call
    (JUMP_IF_EQUAL, 0, 3, SYS_SOCKET),
    (LOAD, 0, 0, 16),  # its first argument
    (JUMP_IF_EQUAL, 0, 1, socket.AF_NETLINK),
    (RETURN, 0, 0, 0x50000 | errno.EAFNOSUPPORT),
    (RETURN, 0, 0, 0x7FFF0000),
]

code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *one) for one in FILTER))
prctl = ctypes.CDLL(None).prctl
program = struct.pack("HP", len(FILTER), ctypes.addressof(code))
if prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) or prctl(PR_SET_SECCOMP, MODE_FILTER, program, 0, 0):
    sys.exit("cannot install the filter")
os.execvp(sys.argv[1], sys.argv[1:])
