export type Environment = Readonly<Record<string, string | undefined>>;

/** The directory of CTDB's configuration. ctdbd passes it to its helpers. */
export function ctdbBase(env: Environment): string {
  return (env['CTDB_BASE'] || '/etc/ctdb').replace(/\/$/, '');
}

/** A file in that directory, such as `ctdb.conf`, `nodes` or our own `etcd`. */
export function ctdbFile(env: Environment, name: string): string {
  // ctdbd reads ctdb.conf in the directory that is compiled in, whatever CTDB_BASE says (samba, ctdb/common/path.c).
  // installation.ts sets CTDB_ETCDIR to that directory.
  const compiledIn = name === 'ctdb.conf' ? env['CTDB_ETCDIR'] : undefined;
  return `${compiledIn ?? ctdbBase(env)}/${name}`;
}
