import { helperProgram } from './mutex-parent.ts';
import { run } from './processes.ts';
import { SLOWNESS_IDS } from './real-time.ts';

// A machine of a test has no CTDB, one member of any etcd release is enough for it, and other tests make it slow.
const OF_THE_TEST = ({ area, id }) =>
  area === 'ctdb' || ['members-few', 'version-bug', ...SLOWNESS_IDS].includes(id);

/**
 * Runs `check` on the configuration that the helper has, where the helper runs.
 *
 * @returns what it found about etcd and the way there, and its exit status
 */
export async function checkLock({ base, configFile }, wrap = []) {
  const command = [...wrap, helperProgram(), 'check', '--config', configFile, '--json'];
  const env = { PATH: process.env['PATH'] ?? '', LANG: 'C.UTF-8', CTDB_BASE: base };
  const { status, stdout, stderr } = await run(command[0] ?? '', command.slice(1), { env, limitMs: 60_000 });
  try {
    const { results } = JSON.parse(stdout);
    return { status, findings: results.filter((finding) => !OF_THE_TEST(finding)) };
  } catch (error) {
    throw new Error(`check printed no findings: ${stdout}${stderr}`, { cause: error });
  }
}
