/** Which folder of src may import which. Inside a folder, imports run in no circle. */
export const ARROWS = {
  base: [],
  config: ['base'],
  cluster: ['base'],
  etcd: ['cluster', 'config', 'base'],
  lock: ['cluster', 'config', 'base'],
  process: ['lock', 'base'],
  ctdb: ['cli', 'lock', 'process', 'config', 'base'],
  election: ['ctdb', 'process', 'config', 'base'],
  fence: ['ctdb', 'process', 'lock', 'cluster', 'config', 'base'],
  cli: ['config', 'base'],
  inspect: ['fence', 'election', 'ctdb', 'process', 'lock', 'etcd', 'cluster', 'config', 'base'],
  bundle: ['ctdb', 'config', 'base'],
  setup: ['bundle', 'cli', 'ctdb', 'etcd', 'config', 'base'],
  commands: [
    'fence',
    'election',
    'setup',
    'bundle',
    'inspect',
    'cli',
    'ctdb',
    'lock',
    'etcd',
    'cluster',
    'config',
    'base',
  ],
};

const arrows = Object.entries(ARROWS).map(([folder, targets]) => ({
  name: `${folder}-imports`,
  comment: `src/${folder} may import ${targets.length === 0 ? 'no other folder' : targets.join(', ')}`,
  severity: 'error',
  from: { path: `^src/${folder}/` },
  to: {
    path: '^src/',
    pathNot: [folder, ...targets].map((target) => `^src/${target}/`),
  },
}));

/** The folders of src/setup, from the bottom up. */
const SETUP = ['node', 'journal', 'member', 'drift'];

const setupArrows = SETUP.map((folder, nth) => ({
  name: `setup-${folder}-imports`,
  comment: `in src/setup, a folder may import only those before it: ${SETUP.join(', ')}`,
  severity: 'error',
  from: { path: `^src/setup/${folder}/` },
  to: { path: '^src/setup/', pathNot: SETUP.slice(0, nth + 1).map((target) => `^src/setup/${target}/`) },
}));

const NETWORK = '^(node:)?(tls|http|http2|https|dns|dns/promises)$';

export default {
  forbidden: [
    ...arrows,
    ...setupArrows,
    {
      name: 'no-command-imports-another',
      comment: 'what commands share belongs in inspect, ctdb, cli, or a file directly in src/commands',
      severity: 'error',
      from: { path: '^src/commands/([^/]+)', pathNot: '^src/commands/run\\.ts$' },
      to: { path: '^src/commands/[^/]+/', pathNot: '^src/commands/$1/' },
    },
    {
      name: 'ctdb-by-its-ways',
      comment: "of the three ways to learn something of CTDB, only its tool may use another: CTDB's files",
      severity: 'error',
      from: { path: '^src/ctdb/(files|socket)/' },
      to: { path: '^src/ctdb/[^/]+/', pathNot: '^src/ctdb/$1/' },
    },
    {
      name: 'helper-loads-no-command',
      comment: 'what CTDB runs has to stay short, and quick to start',
      severity: 'error',
      from: { path: '^src/helper\\.ts$' },
      to: { path: '^src/(commands|inspect)/', reachable: true },
    },
    {
      name: 'no-circle',
      comment: 'a file must not import itself by a detour',
      severity: 'error',
      from: { path: '^src/' },
      to: { circular: true },
    },
    {
      name: 'lock-needs-only-the-timing',
      comment: 'of the configuration the lock may know the timing',
      severity: 'error',
      from: { path: '^src/lock/' },
      to: { path: '^src/config/', pathNot: '^src/config/timing\\.ts$' },
    },
    {
      name: 'libraries-stay-below-the-port',
      comment: 'etcd3 and grpc-js are used in src/etcd and nowhere else',
      severity: 'error',
      from: { path: '^src/', pathNot: '^src/etcd/' },
      to: { path: 'node_modules/' },
    },
    {
      name: 'network-stays-below-the-port',
      comment: 'TLS, HTTP and look-ups belong to src/etcd and the probes in src/inspect',
      severity: 'error',
      from: { path: '^src/', pathNot: '^src/(etcd|inspect)/' },
      to: { path: NETWORK, pathNot: '^src/' },
    },
    {
      name: 'no-orphans',
      comment: 'a file that nothing imports is not used',
      severity: 'error',
      from: { path: '^src/', pathNot: '^src/main\\.ts$', orphan: true },
      to: {},
    },
  ],
  options: {
    doNotFollow: { path: 'node_modules' },
    tsConfig: { fileName: 'tsconfig.json' },
    // An import of a type is an arrow as well.
    tsPreCompilationDeps: true,
    enhancedResolveOptions: { extensions: ['.ts', '.js', '.mjs', '.cjs', '.json'] },
  },
};
