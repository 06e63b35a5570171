/**
 * The folder `cli` has the command line and the terminal. This file lists all commands and options. Parsing, `--help`, the
 * manual page and the completions come from it. The helper loads it too, so it imports no command.
 */
import type { Verbosity } from '../base/log.ts';
import { readLockDirectory } from '../config/identity.ts';
import { KEYS } from '../config/keys.ts';
import type { ConfigChoice } from '../config/loader.ts';
import { type CommandSpec, integer, path, type Values } from './spec.ts';

export const PROGRAM = 'ctdb_etcd_lock';

/** The options that select a lock. A command takes those that it is not given from the lock string in ctdb.conf. */
export const LOCK_OPTIONS = {
  config: {
    short: 'c',
    value: path('FILE'),
    id: 'cli-config',
    help: 'read FILE instead of $CTDB_BASE/etcd, which is /etc/ctdb/etcd by default',
  },
  directory: {
    value: {
      name: 'DIRECTORY',
      want: 'a directory in etcd such as /_locks/_ctdb/FILES',
      read: readLockDirectory,
    },
    id: 'cli-identity',
    help: 'directory of the lock in etcd, such as /_locks/_ctdb/FILES; refuse a configuration with another lock_prefix, locks_dir or name',
  },
  name: {
    value: { ...KEYS.netbios_name, name: 'NAME' },
    id: 'cli-identity',
    help: 'name of the lock; refuse a configuration with another name',
  },
  'cluster-id': {
    value: { ...KEYS.expected_cluster_id, name: 'ID' },
    id: 'cli-identity',
    help: 'ID of the etcd cluster; refuse every other cluster',
  },
} as const;

/** The configuration and the lock that the options select. */
export function choiceOf(options: Values<typeof LOCK_OPTIONS>, verbosity = 0): ConfigChoice {
  return {
    configFile: options.config,
    given: { directory: options.directory, name: options.name, clusterId: options['cluster-id'] },
    verbosity: Math.min(verbosity, 3) as Verbosity,
  };
}

/** The options of the helper, which CTDB starts without a command. */
export const HELPER_OPTIONS = {
  ...LOCK_OPTIONS,
  verbose: {
    short: 'v',
    repeats: true,
    help: 'print more on standard error: -v events, -vv also settings and failed attempts, -vvv also every call to etcd',
  },
  version: { short: 'V', help: 'show the versions and exit' },
} as const;

export const COMMANDS = {
  check: {
    summary: 'test the configuration, etcd and CTDB, and say what to fix',
    description: `Reads the configuration as the helper does and tests everything that the lock needs: host names,
      connections, TLS, authentication, permissions, the etcd members with their versions and alarms, the timing, the
      setup of CTDB on this node, its fence, and the other nodes. Each problem is printed with its remedy. A held lock is not disturbed.
      Warnings that accept_warnings in the configuration lists become notes.`,
    failure: 'Cannot check',
    options: {
      ...LOCK_OPTIONS,
      brief: {
        excludes: ['json', 'plugin', 'verbose'],
        id: 'cli-watching',
        help: 'print only what needs action, and one line with the verdict, the lock directory, the cluster ID and the version',
      },
      verbose: { short: 'v', help: 'also print details, such as each known bug of the etcd release' },
      json: { excludes: ['plugin'], id: 'cli-watching', help: 'print the results as JSON' },
      plugin: {
        help: 'print one line with performance data for Nagios or Icinga; only read, and exit with 3 when the state is unknown',
      },
      timeout: {
        value: integer('SECONDS', 1, 60), // Nagios and Icinga kill a plugin after 60 s
        requires: 'plugin',
        id: 'cli-watching',
        help: 'with --plugin: timeout from 1 to 60 s, 10 by default',
      },
    },
    exitStatus: '0 all is well, 1 warnings, 2 not ready',
    examples: [
      'check',
      'check --brief               # for all nodes: onnode all ...',
      'check -c /root/etcd.new     # before a change',
      `check --json | jq '.results[] | select(.verdict != "ok")'`,
      'check --plugin --timeout 20',
    ],
  },
  status: {
    summary: 'show the holder of the lock and the etcd members',
    description: `Shows the holder of the lock, since when, how much time the lease has left, who waits for the lock,
      whether the leader of CTDB is the holder's node, which nodes are down, whether the fence runs and has stopped this node, and a table of the etcd members.`,
    failure: 'Cannot find the holder of the lock',
    options: {
      ...LOCK_OPTIONS,
      json: { help: 'print JSON; with --watch one line for each change' },
      openmetrics: {
        excludes: ['json', 'watch'],
        id: 'cli-watching',
        help: 'print metrics of the lock, of each member and of each certificate for Prometheus',
      },
      watch: { help: 'print a line for each change, until Ctrl-C' },
    },
    exitStatus: '0 the lock is held, 1 it is free, 2 the state is unknown',
    examples: ['status', 'status --watch', 'status --json | jq -r .holder.host', 'status --openmetrics'],
  },
  handover: {
    summary: 'make another node the leader',
    description: `Makes another node CTDB's leader while clients keep working. Run it on any node. It takes about
      2 s, and CTDB runs no recovery. It refuses when etcd or the target is unhealthy, or CTDB is older than 4.16.
      After a failure or Ctrl-C there is nothing to undo: CTDB elects a leader by itself.`,
    failure: 'Cannot hand over',
    options: {
      ...LOCK_OPTIONS,
      to: {
        value: {
          name: 'NODE',
          want: "a node's number, name or address",
          read: (text: string) =>
            /^\d+$/.test(text) ? integer('PNN', 0, 65_535).read(text) : /^[\w:][\w.:-]*$/.exec(text)?.[0],
        },
        help: 'the new leader, by its number, name or address; by default any healthy node that may lead',
      },
      'before-stop': {
        help: 'act only if this node leads, and do not fail when the other nodes stop too',
      },
      json: { help: 'print the result as JSON' },
    },
    exitStatus: '0 leadership has moved or need not move, 1 refused and nothing was changed, 2 failed',
    examples: ['handover', 'handover --to 2', 'handover --to fs3', 'handover --before-stop && ctdb shutdown'],
  },
  release: {
    summary: 'take the lock away from its holder',
    description: `Shows the holder of the lock, asks for confirmation, and deletes the key of this holder once it has renewed
      its lease, usually within 2 s. If it does not renew, the command waits until the lease has expired, also with --force.
      It does not wait for a dead process of this host, or for another program, and deletes nothing if the holder has changed.
      The holder notices within milliseconds, and CTDB elects a new leader. CTDB's log on the holder's node names the user and the host
      that ran the command. If the holder stalls or loses its etcd member just after that renewal, it can overlap with the new one
      for up to 7.5 s (with lock_ttl = 9).`,
    failure: 'Cannot release the lock',
    options: {
      ...LOCK_OPTIONS,
      force: { help: 'do not ask' },
      dead: {
        help: 'act only if the holder is a process of this host that is certainly dead, and do not ask; the systemd drop-in runs this',
      },
    },
    exitStatus: '0 the holder has lost the lock, 1 nothing was changed, 2 the state is unknown',
    examples: ['release', 'release --force', 'release --dead'],
  },
  init: {
    summary: 'make the certificates and settings for the nodes of a cluster',
    description: `Writes a CA and one private bundle for each node into DIR, for the command join. A NODE is NAME=ADDRESS,
      with the private IPv4 or IPv6 address of a machine that runs CTDB and an etcd member. Append ,ctdb-only or
      ,etcd-only if it runs only one of them. Run again on the same DIR, init renews the certificates, and keeps the CA,
      the cluster ID and every argument that is left out. A changed list is the cluster as it should be: append new
      nodes, and add ,retired to one that goes. One etcd member can change in each run. Needs openssl.`,
    failure: 'Cannot make the bundles',
    options: {
      out: { value: path('DIR'), required: true, help: 'write into DIR, and nowhere else' },
      name: {
        // `init` has a stricter rule than the helper, and states it itself.
        value: { name: 'NAME', want: 'a name', read: (text: string) => text },
        help: 'name of the lock, usually the NetBIOS name of the cluster',
      },
      profile: {
        value: { name: 'PROFILE', want: 'default or fast', read: (text: string) => text },
        help: 'default, or fast: quicker failover, which shorter network faults also trigger',
      },
    },
    operand: { name: 'NODE', repeats: true, optional: true },
    exitStatus: '0 the bundles were written, 2 refused or failed',
    examples: [
      'init --name FILES --out DIR a=10.0.0.1 b=10.0.0.2 c=10.0.0.3',
      'init --out DIR     # renew the certificates',
      'init --out DIR a=10.0.0.1,retired b=10.0.0.2 c=10.0.0.3',
    ],
  },
  join: {
    summary: 'set up etcd and CTDB on this node from its bundle',
    description: `Installs the certificates from the bundle FILE in /etc/ctdb-etcd, starts the etcd member as
      ctdb-etcd.service, and configures the helper and CTDB: lock string, tunables, nodes file and drop-in. Checks
      everything before it writes, keeps a numbered backup of each file that it changes, and deletes no data. It does not
      wait for the other nodes, and is safe to repeat.`,
    failure: 'Cannot join',
    options: {
      'dry-run': { help: 'print the steps, and change nothing' },
      prepare: {
        help: 'set up and test all that does not touch CTDB, which may go on running with another lock',
      },
      etcd: { value: path('PATH'), help: "run this etcd binary instead of the distribution's" },
      replace: { help: 'take the place of a dead member in the running cluster' },
    },
    operand: { name: 'FILE' },
    exitStatus: '0 the node is set up, 1 with --prepare: not all members serve it yet, 2 refused or failed',
    examples: [
      'join fs1.bundle',
      'join --etcd /usr/local/bin/etcd fs1.bundle',
      'join --replace fs3.bundle',
      'join --prepare fs1.bundle',
    ],
  },
  leave: {
    summary: 'undo join on this node',
    description: `Shows its steps and asks for confirmation. Stops the etcd member and moves its data aside. Takes back
      the units, drop-ins, keys and lines of CTDB's files that join wrote and nobody has changed since. Keeps a file that
      other nodes may use, such as a link into the cluster file system.
      Refuses while CTDB starts on this node or runs with this lock, and warns if the remaining members have no quorum.
      It does not remove the member from etcd: retire the node with init for that. It is safe to repeat.`,
    failure: 'Cannot leave',
    options: {
      'dry-run': { help: 'print the steps, and change nothing' },
      force: { help: 'do not ask' },
      shared: { help: 'also undo files that other nodes may use: for when all nodes leave' },
    },
    exitStatus:
      '0 the node has left or never joined, 1 not confirmed and nothing was changed, 2 refused or failed',
    examples: ['leave --dry-run', 'leave'],
  },
} as const satisfies Record<string, CommandSpec>;

export type CommandName = keyof typeof COMMANDS;
export const COMMAND_NAMES = Object.keys(COMMANDS) as CommandName[];

/** The parsed command line of a command. */
export type Args<Name extends CommandName = CommandName> = {
  [One in Name]: {
    readonly command: One;
    readonly options: Values<(typeof COMMANDS)[One]['options']>;
    readonly operands: readonly string[];
  };
}[Name];

/** All options of a command, or of the helper. */
export function optionsOf(command: CommandName | undefined): CommandSpec['options'] {
  const own = command === undefined ? HELPER_OPTIONS : COMMANDS[command].options;
  return { ...own, help: { short: 'h', help: 'show the help and exit' } };
}
