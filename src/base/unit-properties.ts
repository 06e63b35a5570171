/** Of org.freedesktop.systemd1(5). */
type Property =
  | 'ActiveState'
  | 'ExecMainStartTimestampMonotonic'
  | 'InactiveExitTimestampMonotonic'
  | 'Job'
  | 'MainPID'
  | 'NRestarts'
  | 'SubState'
  | 'UnitFileState';

export type UnitProperties = Readonly<Partial<Record<Property, string>>>;

/** The properties of one unit in the output of `systemctl show`, by their names. */
export function propertiesIn(text: string): UnitProperties {
  return Object.fromEntries(text.matchAll(/^(\w+)=(.*)/gm).map(([, name = '', value]) => [name, value]));
}

/** The age of a property such as `ExecMainStartTimestampMonotonic`, which is on the clock of `hrtime`. */
export function msSince(monotonicUs: number): number {
  return Number(process.hrtime.bigint()) / 1e6 - monotonicUs / 1e3;
}
