"""Runs on the machine of Ceph.

Usage: ceph-admin.py start | put FILE… | get FILE…
  start    starts a monitor, an OSD and an MDS, and ends when CephFS can be mounted
  put/get  copies files from /shared/data into CephFS, or back
"""

import json
import os
import subprocess
import sys
import time
from pathlib import Path

import cephfs
import rados

CONF = '/shared/ceph.conf'
DATA = Path('/shared/data')


def launch(program, name, *args):
    # A daemon would keep our own output open.
    with open('/tmp/said', 'w') as said:
        status = subprocess.call([program, '--conf', CONF, '--id', name, *args], stdout=said, stderr=said)
    if status != 0:
        sys.exit(f'{program} ended with {status}: {Path("/tmp/said").read_text()}')


def start():
    for name in ['mon.a', 'osd.0', 'mds.a']:
        os.mkdir(f'/tmp/{name}')
    launch('ceph-mon', 'a', '--mkfs')
    launch('ceph-mon', 'a')
    with rados.Rados(conffile=CONF) as cluster:

        def ask(prefix, **args):
            status, answer, complaint = cluster.mon_command(json.dumps({'prefix': prefix, **args}), b'')
            if status != 0:
                sys.exit(f'{prefix}: {complaint}')
            return answer

        ask('osd create')
        launch('ceph-osd', '0', '--mkfs')
        launch('ceph-osd', '0')
        for pool in ['metadata', 'data']:
            ask('osd pool create', pool=pool, pg_num=1)
        ask('fs new', fs_name='cephfs', metadata='metadata', data='data')
        launch('ceph-mds', 'a')
        while b'up:active' not in ask('mds stat'):
            time.sleep(0.5)


def put(mount, name):
    file = mount.open(f'/{name}', os.O_WRONLY | os.O_CREAT, 0o666)
    mount.write(file, (DATA / name).read_bytes(), 0)
    mount.fsync(file, 0)
    mount.close(file)


def get(mount, name):
    file = mount.open(f'/{name}', os.O_RDONLY)
    (DATA / name).write_bytes(mount.read(file, 0, mount.fstat(file).st_size))
    mount.close(file)


command, *names = sys.argv[1:]
if command == 'start':
    start()
else:
    with cephfs.LibCephFS(conffile=CONF) as mounted:
        for one in names:
            {'put': put, 'get': get}[command](mounted, one)
