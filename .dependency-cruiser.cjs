// The import table of ARCHITECTURE.md, one row a folder. Anything outside it fails the check.
const table = {
  raft: [],
  check: [],
  wire: ['raft'],
  storage: ['raft', 'wire', 'newer-data', 'platform'],
  transport: ['raft', 'wire', 'tls'],
  api: [],
  grpc: [],
  tls: [],
  kv: ['api', 'newer-data', 'platform'],
  node: ['raft', 'wire', 'storage', 'transport', 'tls', 'newer-data'],
  etcd: ['node', 'kv', 'grpc', 'api', 'raft', 'tls', 'platform'],
  client: [
    'grpc',
    'api',
    // What locks, schedules and maps mean is the same beside a server and inside a service.
    'node/machine/(json-codec|schedule-table)',
    'node/schedules/(calendar|definition|due-order|failure)',
    'node/driver/(clock|errors)',
    'node/calls/(abort|held-time|session-numbers)',
    'node/system-(calendar|clock)',
  ],
  sim: ['raft', 'wire', 'storage', 'transport', 'kv', 'node', 'check'],
  testing: ['raft', 'node', 'sim'],
  cli: [
    'raft',
    'wire',
    'storage',
    'transport',
    'node',
    'kv',
    'grpc',
    'api',
    'etcd',
    'client',
    'sim',
    'check',
    'tls',
  ],
};

const layer = ([folder, allowed]) => ({
  name: `${folder}-imports`,
  comment: `src/${folder} may import: ${allowed.join(', ') || 'nothing of ours'}`,
  severity: 'error',
  from: { path: `^src/${folder}/` },
  to: { path: '^src/', pathNot: `^src/(${[folder, ...allowed].join('|')})(/|\\.ts$)` },
});

const pure = ['raft', 'wire', 'api', 'kv', 'sim', 'check'].join('|');

module.exports = {
  forbidden: [
    ...Object.entries(table).map(layer),
    {
      name: 'nobody-imports-the-playground',
      severity: 'error',
      from: { pathNot: '^ui/' },
      to: { path: '^ui/' },
    },
    {
      name: 'playground-shows-what-is-pure',
      comment: 'ui/ holds no Raft: it runs the core, the simulator and the checkers as they are',
      severity: 'error',
      from: { path: '^ui/', pathNot: 'vite\\.config\\.ts$' },
      to: { path: '^src/', pathNot: '^src/(raft|wire|sim|check|node/driver/sessions)' },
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
      from: { path: '^src/(raft|check|wire|api)/', pathNot: '\\.test\\.ts$' },
      to: { dependencyTypes: ['npm', 'npm-dev', 'core', 'npm-peer', 'npm-optional'] },
    },
    {
      name: 'pure-layers-have-no-node',
      severity: 'error',
      from: { path: `^src/(${pure})/`, pathNot: '(\\.test\\.ts$|/kv/lmdb/)' },
      to: { dependencyTypes: ['core', 'npm'] },
    },
    {
      name: 'etcd-takes-only-types-from-raft',
      severity: 'error',
      from: { path: '^src/etcd/', pathNot: '\\.test\\.ts$' },
      to: { path: '^src/raft/', dependencyTypesNot: ['type-only'] },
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
