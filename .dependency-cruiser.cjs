// The import table of ARCHITECTURE.md, one row a folder. Anything outside it fails the check.
const table = {
  base: [],
  raft: [],
  check: [],
  api: [],
  grpc: [],
  tls: [],
  wire: ['raft'],
  storage: ['base', 'raft', 'wire'],
  transport: ['raft', 'wire', 'tls'],
  kv: ['base', 'api'],
  members: ['base', 'raft', 'wire'],
  coordination: ['base', 'raft'],
  replica: ['base', 'raft', 'members', 'wire', 'storage', 'transport', 'tls'],
  node: ['base', 'replica', 'coordination', 'raft', 'members', 'wire', 'storage', 'transport'],
  etcd: ['base', 'replica', 'members', 'coordination', 'kv', 'grpc', 'api', 'raft', 'tls'],
  client: ['base', 'coordination', 'grpc', 'api', 'tls'],
  sim: [
    'base',
    'raft',
    'members',
    'wire',
    'storage',
    'transport',
    'replica',
    'coordination',
    'kv',
    'node',
    'check',
  ],
  testing: ['base', 'raft', 'replica', 'node', 'sim'],
  cli: [
    'base',
    'raft',
    'wire',
    'storage',
    'transport',
    'replica',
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
  to: { path: '^src/', pathNot: `^src/(${[folder, ...allowed].join('|')})/` },
});

const pure = ['raft', 'members', 'wire', 'api', 'kv', 'sim', 'check'].join('|');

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
      to: { path: '^src/', pathNot: '^src/(raft|wire|sim|check|replica)' },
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
      name: 'takes-only-types-from-raft',
      severity: 'error',
      from: { path: '^src/(etcd|coordination)/', pathNot: '\\.test\\.ts$' },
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
