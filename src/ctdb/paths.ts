export type Environment = Readonly<Record<string, string | undefined>>;

/** The directory of CTDB's configuration. ctdbd passes it to its helpers. */
export function ctdbBase(env: Environment): string {
  return (env['CTDB_BASE'] || '/etc/ctdb').replace(/\/$/, '');
}

/** A file in that directory, such as `ctdb.conf`, `nodes` or our own `etcd`. */
export function ctdbFile(env: Environment, name: string): string {
  return `${ctdbBase(env)}/${name}`;
}
