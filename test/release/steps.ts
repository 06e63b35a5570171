// What `.ci/run --release` runs, and which files each step tests.
import { basename } from 'node:path';
import { DEBIAN_RELEASES } from '../support/etcd-programs.ts';

/** A release is also tested with the etcd that Debian's testing has at that time. */
const TESTING = 'forky';
const WITH_TESTING = `ETCD_SUITES=${TESTING}`;

/** What steps need. These run first and alone, in this order, so that no step builds or installs beside another. */
export const SETUPS = {
  binary: `rm -f dist/ctdb_etcd_lock && ${WITH_TESTING} test/setup.sh --prometheus`,
  ctdb: 'test/ctdb/setup.sh bullseye{,-smbd} bookworm trixie{,-smbd} forky{,-smbd}',
  ceph: 'test/ctdb/setup.sh bookworm-ceph',
  gluster: 'test/ctdb/setup.sh {bookworm,trixie}-gluster',
  systemd: 'test/systemd/setup.sh',
  deb: 'rm -f dist/ctdb-etcd-lock* && npm run package -- --no-build --deb',
  packages: 'test/package/setup.sh',
  selinux: 'test/package/selinux/setup.sh --no-build',
};

/** The files that not every step depends on. The first pattern that fits counts; a file that fits none counts for all. */
const PARTS = {
  // No step runs a command of these, and they get figures that the steps measure.
  figures: /^(CONTRIBUTING\.md|docs\/(design\/.*|reference\/pauses)\.md)$/,
  docs: /\.md$/,
  testFiles: /\.test\.ts$/,
  lint: /^(cspell\.json|eslint\.config\.mjs|\.(prettier|markdownlint|dependency-cruiser)[^/]*)$/,
  otherTests: /^(\.ci|test\/(unit|integration|conformance|bench|demo|release))\//,
  commands: /^src\/(commands|inspect)\//,
  sim: /^test\/sim\//,
  model: /^test\/model\//,
  faults: /^test\/fault\//,
  compare: /^test\/ctdb\/compare[./]/,
  ctdb: /^test\/ctdb\//,
  systemd: /^test\/systemd\//,
  package: /^(test\/package|packaging\/(selinux|rpm))\//,
};

const MODEL_PARTS = 6;

// These take half an hour each. They begin first, so that neither is left to run alone at the end.
const LONGEST = ['test/systemd/life.test.ts', 'test/systemd/upgrade.test.ts'];

/**
 * The steps for a commit with these files. Each has
 * - `lane`: what may run beside it, see `runSteps`
 * - `command`: for bash. `$STEP_DIR` is a new directory for its logs
 * - `needs`: names in `SETUPS`
 * - `entries`: the programs or tests that it starts. test/unit/release/steps.test.ts follows their imports
 * - `dependsOn(path)`: whether a change of that file voids its result
 */
export function stepsOf(paths) {
  const steps = [];
  const matching = (pattern) => paths.filter((path) => pattern.test(path));
  const add = (name, command, { lane, needs = [], entries = [], uses = Object.keys(PARTS) }) => {
    // The commands are in the binary. The simulation and the model import none of them.
    const parts = needs.includes('binary') ? [...uses, 'commands'] : uses;
    const dependsOn = (path) => {
      const part = Object.keys(PARTS).find((one) => PARTS[one].test(path));
      return part === undefined || parts.includes(part) || entries.includes(path);
    };
    steps.push({ name, command, lane, needs, entries, dependsOn });
  };
  const addEach = (suite, command, traits, traitsByName = {}) => {
    const files = matching(new RegExp(`^test/${suite}/[^/]*\\.test\\.ts$`));
    for (const file of files.sort((a, b) => LONGEST.includes(b) - LONGEST.includes(a))) {
      const name = basename(file, '.test.ts');
      add(`${suite}/${name}`, `${command} ${file}`, { ...traits, ...traitsByName[name], entries: [file] });
    }
  };

  for (const lane of ['real-time', 'parallel'])
    add(`tests/${lane}`, `${WITH_TESTING} LANE=${lane} npm run test:all`, {
      lane: 'alone',
      needs: ['binary'],
    });
  add('tests/plain-container', 'test/release/plain-container.sh', { lane: 'alone' });
  // More clusters than processors would lengthen only our pauses: a lock file needs no processor.
  const compare = '--jobs "$(nproc)" --results "$STEP_DIR/results.jsonl" --logs "$STEP_DIR"';
  add('compare', `npm run compare:ctdb -- ${compare}`, {
    lane: 'alone',
    needs: ['binary', 'ctdb'],
    entries: ['test/ctdb/compare.ts'],
    uses: ['compare', 'ctdb'],
  });
  // Alone, because it writes into dist/.
  add('arm64', 'npm run test:arm64', {
    lane: 'alone',
    needs: ['binary', 'deb'],
    entries: matching(/^test\/package\/arm64\/.*\.test\.ts$/),
    uses: ['package'],
  });

  add('check', 'npm run check', { lane: 'computing' });
  const sim = {
    lane: 'computing',
    entries: ['test/sim/main.ts', 'test/sim/mutation-main.ts'],
    uses: ['sim'],
  };
  add('sim/schedules', 'npm run sim -- --schedules 100000 --jobs 1', sim);
  add('sim/mutations', 'npm run sim:mutations -- --jobs 1', sim);
  const model = { lane: 'computing', entries: ['test/model/main.ts'], uses: ['sim', 'model'] };
  add('model/mutations', 'npm run model:fence -- --mutations', model);
  for (let part = 1; part <= MODEL_PARTS; part += 1)
    add(`model/${part}`, `npm run model:fence -- --all --part ${part}/${MODEL_PARTS}`, model);

  const faults = {
    lane: 'faults',
    needs: ['binary'],
    entries: ['test/fault/main.ts', 'test/fault/transport/main.ts'],
    uses: ['faults', 'sim'],
  };
  add('faults/transport', `${WITH_TESTING} npm run faults:transport`, faults);
  for (const [nth, release] of [...DEBIAN_RELEASES, TESTING].entries()) {
    const which = nth === 0 ? '' : ' --by-release';
    add(
      `faults/${release}`,
      `${WITH_TESTING} npm run faults -- --etcd ${release}${which} --again --out "$STEP_DIR"`,
      faults,
    );
  }

  // These come first because they are few and long. They run the commands of the manual.
  addEach('systemd', 'DEB=$(echo "$PWD"/dist/*_amd64.deb) npm run test:systemd --', {
    lane: 'clusters',
    needs: ['binary', 'systemd', 'deb'],
    uses: ['systemd', 'ctdb', 'package', 'docs'],
  });
  addEach(
    'ctdb',
    'CTDB_LOGS=$STEP_DIR npm run test:ctdb --',
    { lane: 'clusters', needs: ['binary', 'ctdb'], uses: ['ctdb'] },
    {
      // Six helpers start at once, and have to answer within one round of CTDB.
      'killed-in-recovery': { lane: 'alone' },
      // These count CTDB's rounds in an election. A starved helper misses its deadline, which adds one.
      behaviour: { lane: 'alone' },
      election: { lane: 'alone' },
      releases: { lane: 'alone' },
      // One scene keeps all processors busy. That starves the etcd of any other cluster, whose fences then rightly stop it.
      'fence-needless': { lane: 'alone' },
      // Beside two other clusters, five nodes starve their own etcd, with the same result.
      'fence-clusters': { lane: 'alone' },
      // CTDB has to release two addresses within the fence's 2 s. Beside two other clusters, one can take 1 s.
      'fence-stop': { lane: 'alone' },
      // After a reset, a starved recovery ends just while the fenced node releases its address: rare-cases.md#slow-release.
      'fence-given-up': { lane: 'alone' },
      // In the fast profile, a fence has 1.5 s for its first reading by TLS. A starved etcd takes that long: rare-cases.md#slow-etcd.
      'sick-node-4.17': { lane: 'alone' },
      'sick-node-4.22': { lane: 'alone' },
      'fence-ceph': { needs: ['binary', 'ctdb', 'ceph'] },
      gluster: { needs: ['binary', 'ctdb', 'gluster'], uses: ['ctdb', 'docs'] },
      'gluster-defaults': { needs: ['binary', 'ctdb', 'gluster'], uses: ['ctdb', 'docs'] },
      'gluster-cut': { needs: ['binary', 'ctdb', 'gluster'], uses: ['ctdb', 'docs'] },
    },
  );

  add('packages', 'npm run test:package -- --no-build', {
    lane: 'installing',
    needs: ['binary', 'deb', 'packages'],
    entries: matching(/^test\/package\/[^/]*\.test\.ts$/),
    uses: ['package', 'ctdb', 'docs', 'figures'],
  });
  add('selinux', 'npm run test:selinux -- --no-build', {
    lane: 'installing',
    needs: ['binary', 'deb', 'packages', 'selinux'],
    uses: ['package', 'ctdb'],
  });
  add('containers', 'npm run test:containers', {
    lane: 'installing',
    needs: ['binary', 'ctdb'],
    entries: matching(/^test\/ctdb\/containers\/.*\.test\.ts$/),
    uses: ['ctdb', 'package', 'docs'],
  });
  add('npm', 'npm run test:npm', {
    lane: 'installing',
    needs: ['binary'],
    entries: matching(/^test\/package\/npm\/.*\.test\.ts$/),
    uses: ['package'],
  });
  return steps;
}
