// The pages of the manual whose tables come from the sources.

import { readFileSync } from 'node:fs';
import { LIMITS } from '../../src/core/engine/driver/driver-types.ts';
import { DEFAULTS } from '../../src/core/engine/raft/config.ts';
import { REWRITTEN_BYTES_MAX } from '../../src/etcd/kv/commands/append.ts';
import { SESSIONS_MAX } from '../../src/etcd/kv/commands/session-responses.ts';
import { ANSWER_BYTES_MAX } from '../../src/etcd/kv/mvcc/response-budget.ts';
import { CONFIG_DEFAULTS as SERVER } from '../../src/etcd/server/config/config.ts';
import { alternativesOf, membersOf, type Row } from './comments.ts';
import { pagesWithFigures } from './figures.ts';
import { bytes, count, libraryLimits, serverLimits, sqliteLimits } from './fixed-limits.ts';

const MARKER =
  '<!-- From here on `npm run generate -- docs` writes this page from the sources. -->';

/** For each call, the interfaces of its options: a file below src, and a name. */
const OPTIONS: Readonly<Record<string, readonly string[]>> = {
  'joinCluster()': ['library/entry/join/options JoinOptions'],
  'createNode()': [
    'library/node/open/open-node OpenOptions',
    'library/entry/create-node NodeOptions',
  ],
  'createNode() with instances': [
    'library/instances/base/options InstanceOptions',
    'library/entry/create-node InstanceNodeOptions',
  ],
  'readiness()': ['library/node/open/system-readiness ReadinessOptions'],
  'the probes of kontiki/fastify': ['library/frameworks/probes ProbeRoutes'],
  'serveRequests()': ['library/app/serve/service ServeOptions'],
  'createConsole()': ['library/frameworks/console ConsoleOptions'],
  backups: ['library/node/backups/options BackupSettings'],
  checkpoint: ['library/stores/checkpoint-options CheckpointSettings'],
  'postgresStore()': ['library/stores/system-postgres-store PostgresStoreOptions'],
  'backup()': ['library/node/backups/options BackupCallOptions'],
  'dnsInstances()': ['core/replica/system-dns DnsOptions'],
  'createNode() and devCluster()': [
    'core/replica/settings Timing',
    'core/replica/settings Settings',
  ],
  'tcpTransport()': [
    'core/replica/system-transport TcpTransportOptions',
    'core/replica/peer-options MemberProof',
  ],
  'propose(), read() and calls of maps': ['core/base/call CallOptions'],
  'propose()': ['library/node/runtime/node ProposeOptions'],
  'changes()': ['library/node/calls/change-feed ChangesOptions'],
  'objectMachine()': ['library/node/machine/object-machine ObjectMachineOptions'],
  'session()': ['library/node/calls/session-client SessionOptions'],
  'lock()': ['shared/coordination/locks/lock LockOptions'],
  'elect()': ['shared/coordination/locks/election ElectOptions'],
  'schedule()': [
    'shared/coordination/schedules/definition ScheduleOptions',
    'shared/coordination/schedules/definition IntervalOptions',
  ],
  'schedules.upsert()': ['shared/coordination/schedules/stored/options UpsertOptions'],
  'members.add()': ['core/replica/members/members AddOptions'],
  'devCluster()': ['library/node/dev/dev-cluster DevClusterOptions'],
  'checkStore()': ['verify/testing/store-check CheckStoreOptions'],
  'testCluster()': ['verify/testing/test-cluster TestClusterOptions'],
};

/** The options of the lower layer that the table of joinCluster() explains. */
const AS_IN_JOIN: Readonly<Record<string, readonly string[]>> = {
  'createNode()': ['`runJobs`', '`thread`'],
  'createNode() with instances': ['`role`', '`zone`'],
};

/** The whole text of each page, by its file. */
export function referencePages(): [file: string, text: string][] {
  const codes = alternativesOf('src/core/base/errors.ts', 'ErrorCode').sort();
  const options = Object.entries(OPTIONS).flatMap(([call, sources]) => [
    `## ${call}`,
    table(['option', 'meaning'], optionRows(call, sources)),
  ]);
  return [
    page('docs/reference/errors.md', [table(['code', 'meaning, and what to do'], codes)]),
    page('docs/reference/options.md', [
      ...options,
      '## Limits',
      table(['what', 'limit', 'beyond it'], limits()),
    ]),
    ...pagesWithFigures(),
  ];
}

function optionRows(call: string, sources: readonly string[]): Row[] {
  const shared = AS_IN_JOIN[call] ?? [];
  const own = sources.flatMap(optionsIn).filter(([name]) => !shared.includes(name));
  if (shared.length === 0) return own;
  return [...own, [shared.join(', '), 'As in joinCluster(), but no variable sets them.']];
}

function optionsIn(source: string): Row[] {
  const [file, name] = source.split(' ');
  return membersOf(`src/${file}.ts`, name!);
}

function limits(): string[][] {
  const evicted = 'the least recently used one is forgotten';
  return [
    ...sqliteLimits(),
    ['a command', bytes(DEFAULTS.entryBytesMax), '`TOO_LARGE`'],
    ['proposals, or reads, that wait in one node', count(LIMITS.pendingMax), '`OVERLOADED`'],
    [
      'bytes of those proposals, including commands that queue in sessions',
      bytes(LIMITS.pendingBytesMax),
      '`OVERLOADED`',
    ],
    ...libraryLimits(),
    ['sessions of an embedded cluster', count(LIMITS.sessionsMax), evicted],
    [
      'log since the last snapshot, unless that was larger',
      bytes(LIMITS.snapshotBytes),
      'a new snapshot',
    ],
    ['server: a request (`--max-request-bytes`)', bytes(SERVER.maxRequestBytes), 'refused'],
    ['server: operations of a transaction (`--max-txn-ops`)', count(SERVER.maxTxnOps), 'refused'],
    ['server: a value that is appended to', bytes(REWRITTEN_BYTES_MAX), 'refused'],
    [
      "server: former values and ranges in a write's answer",
      bytes(ANSWER_BYTES_MAX),
      'the write is applied, and its caller gets an error',
    ],
    ['server: sessions of clients', count(SESSIONS_MAX), evicted],
    ...serverLimits(),
  ];
}

function page(file: string, parts: readonly string[]): [string, string] {
  const [introduction] = readFileSync(file, 'utf8').split(MARKER);
  return [file, `${introduction}${[MARKER, ...parts].join('\n\n')}\n`];
}

function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]): string =>
    `| ${cells.map(cell => cell.replaceAll('|', '\\|')).join(' | ')} |`;
  return [head, head.map(() => '---'), ...rows].map(line).join('\n');
}
