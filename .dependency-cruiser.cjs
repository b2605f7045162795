// The allowed imports: between the six folders of src (ARCHITECTURE.md), and between the modules in them.

const { readdirSync } = require('node:fs');

/** The library and the etcd server never import each other, and the core imports neither. */
const FOLDERS = {
  core: [],
  shared: ['core'],
  library: ['core', 'shared'],
  etcd: ['core', 'shared'],
  verify: ['core', 'shared', 'library', 'etcd'],
  cli: ['core', 'shared', 'library', 'etcd', 'verify'],
};

const BELOW_NODE = [
  'base',
  'health',
  'replica',
  'driver',
  'coordination',
  'raft',
  'members',
  'wire',
  'storage',
  'transport',
];
const MODULES = {
  base: [],
  raft: [],
  check: [],
  api: [],
  grpc: [],
  tls: ['base'],
  wire: ['raft'],
  storage: ['base', 'raft', 'wire'],
  driver: ['base', 'raft', 'wire', 'storage'],
  transport: ['raft', 'wire', 'tls'],
  kv: ['base', 'raft', 'api'],
  members: ['base', 'raft', 'wire'],
  coordination: ['base', 'raft'],
  health: ['base'],
  console: ['base', 'health'],
  replica: ['base', 'driver', 'raft', 'members', 'wire', 'storage', 'transport', 'tls'],
  node: BELOW_NODE,
  stores: ['base', 'raft', 'members', 'replica', 'driver', 'storage', 'node'],
  instances: [...BELOW_NODE, 'node', 'stores'],
  entry: [...BELOW_NODE, 'node', 'stores', 'instances'],
  server: [
    'base',
    'replica',
    'driver',
    'members',
    'coordination',
    'console',
    'health',
    'kv',
    'grpc',
    'api',
    'raft',
    'tls',
  ],
  client: ['base', 'coordination', 'grpc', 'api', 'tls'],
  sim: [
    'base',
    'raft',
    'members',
    'wire',
    'storage',
    'transport',
    'replica',
    'driver',
    'coordination',
    'kv',
    'node',
    'stores',
    'instances',
    'check',
    'api',
    'grpc',
    'console',
    'health',
    'server',
    'client',
  ],
  'run-format': ['wire'],
  sqlite: ['run-format', 'base', 'raft', 'members', 'node', 'storage', 'wire'],
  frameworks: ['base', 'node', 'entry', 'coordination', 'console', 'health', 'sqlite'],
  app: ['base', 'node', 'entry', 'sqlite', 'frameworks'],
  run: [
    ...BELOW_NODE,
    'run-format',
    'tls',
    'console',
    'node',
    'entry',
    'sqlite',
    'frameworks',
    'app',
  ],
  testing: ['base', 'raft', 'replica', 'driver', 'node', 'stores', 'sim'],
  cli: [
    'base',
    'raft',
    'wire',
    'storage',
    'transport',
    'replica',
    'driver',
    'kv',
    'grpc',
    'api',
    'server',
    'members',
    'coordination',
    'client',
    'console',
    'health',
    'node',
    'stores',
    'entry',
    'sqlite',
    'run',
    'run-format',
    'sim',
    'check',
    'tls',
  ],
};

/** The folders of `library/node`, lowest first. A folder imports only those of earlier rows (ARCHITECTURE.md). */
const NODE_LAYERS = [
  ['formats'],
  ['interfaces'],
  ['tables'],
  ['durable'],
  ['machine'],
  ['calls', 'backups'],
  ['transactions', 'versions', 'observed'],
  ['consistency'],
  ['parts'],
  ['runtime'],
  ['open'],
  ['thread', 'dev'],
];

const INSTANCE_LAYERS = [
  ['base'],
  ['lease'],
  ['core'],
  ['state', 'calls', 'peers'],
  ['guests', 'journal'],
  ['standby'],
  ['clients'],
  ['replica'],
  ['agreement'],
  ['host'],
  ['open'],
];

/** Stands for the files beside the folders, which are one layer. */
const LOOSE = '*.ts';

const SERVER_LAYERS = [
  ['config', 'formats', 'scheduling', 'system'],
  ['audit', 'files', 'metrics', 'network'],
  ['access'],
  ['corruption'],
  ['member'],
  ['backup', 'gateway'],
  ['http', 'services'],
  ['startup'],
  ['console'],
  ['runtime'],
  ['advice'],
  [LOOSE],
];

const DRIVER_LAYERS = [[LOOSE], ['session'], ['libsql', 'sqlite3'], ['prisma']];

const RUN_LAYERS = [
  ['decisions', 'system'],
  ['state'],
  ['launcher'],
  ['process', 'proxy', 'copy'],
  ['file'],
  ['wal', 'admin'],
  ['folder'],
  [LOOSE],
];

/** The tests of `node` and `stores` use the whole library, and `testCluster()`. */
const ABOVE_NODE = '^src/library/(node|stores)/.*\\.test\\.ts$';

const modulesIn = folder =>
  readdirSync(`${__dirname}/src/${folder}`)
    .filter(name => !name.includes('.'))
    .flatMap(name =>
      name === 'engine' ? modulesIn('core/engine') : [[name, `${folder}/${name}`]],
    );

/** The path in `src` of each module. `cli` is both a folder and a module, and `core/engine` has four modules. */
const PATHS = Object.fromEntries(
  Object.keys(FOLDERS).flatMap(folder =>
    folder === 'cli' ? [[folder, folder]] : modulesIn(folder),
  ),
);

const importsOnly = (path, allowed) => ({
  name: `${path}-imports`,
  comment: `src/${path} may import: ${allowed.join(', ') || 'nothing of ours'}`,
  severity: 'error',
  from: { path: `^src/${path}/`, pathNot: ABOVE_NODE },
  to: { path: '^src/', pathNot: `^src/(${[path, ...allowed].join('|')})/` },
});

/** Rules for the folders and loose files in `path`. What is not listed may not import the others, and they may not import it. */
function layered(path, layers) {
  const folders = readdirSync(`${__dirname}/src/${path}`).filter(name => !name.includes('.'));
  const patternOf = name => `^src/${path}/${name === LOOSE ? '[^/]+$' : `${name}/`}`;
  return [...folders, LOOSE].map(name => {
    const row = layers.findIndex(names => names.includes(name));
    const below = layers.slice(0, Math.max(0, row)).flat();
    return {
      name: `${path}/${name}-layer`,
      comment: `in src/${path}, ${name} may import: ${below.join(', ') || 'nothing'}`,
      severity: 'error',
      from: { path: patternOf(name), pathNot: '\\.test\\.ts$' },
      to: { path: `^src/${path}/`, pathNot: [name, ...below].map(patternOf) },
    };
  });
}

const pure =
  'core/(members|engine/(raft|wire))|library/instances/(core|lease)|etcd/(api|kv)|verify/(sim|check)';

module.exports = {
  forbidden: [
    ...Object.entries(FOLDERS).map(([folder, allowed]) => importsOnly(folder, allowed)),
    ...Object.entries(PATHS).map(([name, path]) =>
      importsOnly(
        path,
        (MODULES[name] ?? []).map(other => PATHS[other]),
      ),
    ),
    importsOnly('core/engine', ['core/base']),
    ...layered('library/node', NODE_LAYERS),
    ...layered('library/instances', INSTANCE_LAYERS),
    ...layered('library/run', RUN_LAYERS),
    ...layered('etcd/server', SERVER_LAYERS),
    ...layered('library/sqlite/drivers', DRIVER_LAYERS),
    {
      name: 'the-core-of-instances-knows-no-host',
      severity: 'error',
      from: { path: '^src/library/instances/core/' },
      to: {
        path: '^src/',
        pathNot:
          '^src/(core/(base|engine/(raft|wire)|members)|library/(stores|instances/(core|lease)))/',
      },
    },
    {
      name: 'testing-bundles-no-server',
      comment: "kontiki/testing is part of the library's CommonJS bundle",
      severity: 'error',
      from: { path: '^src/verify/testing/index\\.ts$' },
      to: { path: '^src/etcd/server/', reachable: true },
    },
    {
      name: 'users-simulator-runs-no-simulation-of-the-project',
      severity: 'error',
      from: { path: '^src/verify/(testing|sim)/index\\.ts$' },
      to: {
        path: '^src/verify/sim/(server|host|instances|careless|declared|past|single)/',
        reachable: true,
      },
    },
    {
      name: 'nobody-imports-the-playground',
      severity: 'error',
      from: { pathNot: '^(ui|lab)/' },
      to: { path: '^ui/' },
    },
    {
      name: 'nobody-imports-the-lab',
      severity: 'error',
      from: { pathNot: '^lab/' },
      to: { path: '^lab/' },
    },
    {
      name: 'playground-shows-what-is-pure',
      comment: 'ui/ holds no Raft: it runs the core, the simulator and the checkers as they are',
      severity: 'error',
      from: { path: '^ui/', pathNot: 'vite\\.config\\.ts$' },
      to: {
        path: '^src/',
        pathNot:
          '^src/(core/(engine/(raft|wire|driver)|replica|base/(member-status|text-encoding))|verify/(sim|check)|shared/console/api)',
      },
    },
    {
      name: 'no-cycles',
      severity: 'error',
      from: {},
      to: { circular: true, viaOnly: { dependencyTypesNot: ['type-only'] } },
    },
    {
      name: 'core-has-no-dependencies',
      severity: 'error',
      from: {
        path: '^src/(core/engine/(raft|wire)|verify/check|etcd/api)/',
        pathNot: '\\.test\\.ts$',
      },
      to: { dependencyTypes: ['npm', 'npm-dev', 'core', 'npm-peer', 'npm-optional'] },
    },
    {
      name: 'pure-layers-have-no-node',
      severity: 'error',
      from: { path: `^src/(${pure})/`, pathNot: '(\\.test\\.ts$|/kv/lmdb/native/)' },
      to: { dependencyTypes: ['core', 'npm'] },
    },
    {
      name: 'takes-only-types-from-raft',
      severity: 'error',
      from: { path: '^src/(etcd/(kv|server)|shared/coordination)/', pathNot: '\\.test\\.ts$' },
      to: { path: '^src/core/engine/raft/(?!assert)', dependencyTypesNot: ['type-only'] },
    },
    {
      name: 'no-orphans',
      severity: 'error',
      from: { orphan: true, pathNot: '(\\.d\\.ts$|\\.test\\.ts$)' },
      to: {},
    },
  ],
  options: {
    doNotFollow: { path: 'node_modules' },
    tsPreCompilationDeps: true,
    tsConfig: { fileName: 'tsconfig.json' },
    enhancedResolveOptions: { extensions: ['.ts', '.js'] },
  },
};
