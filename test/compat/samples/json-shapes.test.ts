// Objects that are stored or sent as JSON: their property names are a format. Each sample has the production type, so a
// rename in the editor or a type error changes it, and it then differs from the bytes recorded in json-shapes.txt.
// A recorded line never changes. A new shape or field gets a new line.

import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { jsonCodec } from '../../../src/core/base/json-codec.ts';
import type { MemberStatus } from '../../../src/core/base/member-status.ts';
import {
  encodeAddressBook,
  type MembershipVersion,
} from '../../../src/core/members/address-book.ts';
import { Application, memberCard } from '../../../src/core/members/application.ts';
import { afterKeep, afterStart } from '../../../src/core/members/declarations.ts';
import type { RestoreStatus } from '../../../src/core/members/empty-node-status.ts';
import { encodeEmptyNodeStatus } from '../../../src/core/members/empty-node-status.ts';
import { type Lineage, parseLineage } from '../../../src/core/members/lineage.ts';
import type { StatusMessage } from '../../../src/core/replica/status/status-message.ts';
import { MemoryBackend } from '../../../src/etcd/kv/backend/memory.ts';
import { Accounts } from '../../../src/etcd/server/access/accounts.ts';
import { AlarmTable } from '../../../src/etcd/server/access/alarm-table.ts';
import { readRecord } from '../../../src/etcd/server/access/records.ts';
import { encodeOutvoted } from '../../../src/etcd/server/corruption/outvoted-file.ts';
import type { CheckCommand } from '../../../src/etcd/server/corruption/store-check.ts';
import { encodeBackupRecord } from '../../../src/etcd/server/formats/backup-record.ts';
import { encodeHistory } from '../../../src/etcd/server/member/compaction-history.ts';
import { encodeMember } from '../../../src/etcd/server/member/members.ts';
import type { Report } from '../../../src/library/instances/agreement/decision.ts';
import { fingerprintOf } from '../../../src/library/instances/agreement/fingerprint.ts';
import { StateRecord } from '../../../src/library/instances/agreement/state-record.ts';
import type { AgreementCommand } from '../../../src/library/instances/agreement/table.ts';
import { MapReader } from '../../../src/library/instances/clients/map-reader.ts';
import { encodeStatus, type InstanceStatus } from '../../../src/library/instances/core/status.ts';
import { encodeBinary } from '../../../src/library/instances/guests/binary-messages.ts';
import type { GuestMessage } from '../../../src/library/instances/guests/messages.ts';
import { encodeJournal, encodeRecord } from '../../../src/library/instances/journal/record.ts';
import { encodeLease, NO_LEASE } from '../../../src/library/instances/lease/record.ts';
import { encodeMessage as encodeStandbyMessage } from '../../../src/library/instances/standby/messages.ts';
import { streamOf } from '../../../src/library/instances/state/checkpoint-format.ts';
import type { BackupHeader } from '../../../src/library/node/backups/format.ts';
import { writeBackup } from '../../../src/library/node/backups/format.ts';
import { ChangeHistory } from '../../../src/library/node/calls/change-history.ts';
import { encodeChecksumFile } from '../../../src/library/node/consistency/results/result-checksums.ts';
import {
  binaryCommandData,
  fencedData,
  type InternalCommand,
  internalCommandData,
  keyedData,
  stampedData,
  tracedData,
} from '../../../src/library/node/formats/envelope.ts';
import {
  notSharedReply,
  refusalReply,
  resultReply,
} from '../../../src/library/node/formats/reply.ts';
import type {
  ComparisonCommand,
  SchemaCommand,
} from '../../../src/library/node/formats/table-commands.ts';
import { fieldNamesOf } from '../../../src/library/node/interfaces/state-shape.ts';
import { objectMachine } from '../../../src/library/node/machine/object-machine.ts';
import { scanObject } from '../../../src/library/node/machine/object-scanner.ts';
import { TypedMachine } from '../../../src/library/node/machine/typed-machine.ts';
import { CommandTypes } from '../../../src/library/node/tables/command-types.ts';
import {
  applyComparison,
  emptyComparison,
} from '../../../src/library/node/tables/comparison-table.ts';
import { KeyTable } from '../../../src/library/node/tables/key-table.ts';
import { encodeStateVersion } from '../../../src/library/node/tables/state-version.ts';
import {
  encodeFirstFormat,
  type TransactionCommand,
} from '../../../src/library/node/tables/transaction-table.ts';
import type { LauncherRecord, Roster } from '../../../src/library/run/decisions/roster.ts';
import { encodeEntry, fileEntry } from '../../../src/library/run-format/folder-entries.ts';
import { LEGACY_OFF, LEGACY_ON } from '../../../src/library/sqlite/machine/drafts.ts';
import { pack } from '../../../src/library/sqlite/machine/recording.ts';
import { LockTable } from '../../../src/shared/coordination/locks/lock-table.ts';
import { MapTable } from '../../../src/shared/coordination/maps/map-table.ts';
import type { CombinedCommand } from '../../../src/shared/coordination/schedules/combined-commands.ts';
import type { ScheduleCommand } from '../../../src/shared/coordination/schedules/commands.ts';
import { intervalExpression } from '../../../src/shared/coordination/schedules/interval.ts';
import { ScheduleTable } from '../../../src/shared/coordination/schedules/schedule-table.ts';
import type { Run } from '../../../src/shared/coordination/schedules/state.ts';
import { STORED_SCHEDULES } from '../../../src/shared/coordination/schedules/stored/image.ts';
import { parseUpsert } from '../../../src/shared/coordination/schedules/stored/options.ts';
import { systemCalendar } from '../../../src/shared/coordination/system-calendar.ts';
import { localProblem } from '../../../src/shared/health/problems.ts';

const bytes = Uint8Array.of(1, 2, 3, 4);
const definition = {
  cron: '0 3 * * *',
  timeZone: 'UTC',
  missed: 'run-all',
  crashed: 'run-again',
} as const;

const DECLARED = afterKeep(afterStart(undefined, 1, ['b:1', 'a:1'], []), ['a:1'], false);

const LINEAGE: Lineage = {
  version: 1,
  token: 1,
  cluster: 2,
  index: 3,
  voters: [{ id: 1, name: 'a', address: 'a:1' }],
  predecessors: [{ cluster: 4, position: 5, backup: 'b', newest: 6 }],
  isRehearsal: false,
};

const RESTORE_STATUSES: RestoreStatus[] = [
  { state: 'found', checksum: 'a-1' },
  { state: 'checking' },
  { state: 'unreadable' },
  { state: 'required' },
];

const SCHEMA_COMMANDS: SchemaCommand[] = [
  { do: 'announce', node: 1, migrations: [2], commands: ['c'] },
  { do: 'migrate', stamp: { time: 1, seed: 2 }, from: 3, migrations: ['sql'], commands: ['c'] },
  {
    do: 'migrate',
    stamp: { time: 1, seed: 2, extraSeed: [3, 4, 5], format: 14 },
    from: 6,
    migrations: [],
    commands: [],
  },
];

const INTERNAL_COMMANDS: InternalCommand[] = [
  { kind: 'version', node: 1, version: 2 },
  { kind: 'mark' },
  { kind: 'digest', node: 1, version: 2, mark: 3, hash: 4 },
  {
    kind: 'answers',
    node: 1,
    version: 2,
    mark: 3,
    hashes: bytes,
    indexes: bytes,
    since: 4,
    isKept: true,
  },
  { kind: 'lock', order: { do: 'claim', name: 'l', id: 'c', ttlMs: 1000 } },
  { kind: 'lock', order: { do: 'claim', name: 'l', id: 'c', ttlMs: 1000, host: 'h' } },
  { kind: 'lock', order: { do: 'renew', name: 'l', id: 'c' } },
  { kind: 'lock', order: { do: 'renewMany', tokens: [1, 2] } },
  { kind: 'lock', order: { do: 'release', name: 'l', id: 'c' } },
  { kind: 'lock', order: { do: 'lift', above: 9 } },
  { kind: 'lock', order: { do: 'pass', term: 1, ms: 100 } },
  { kind: 'map', order: { map: 'm', key: 'k', text: '1', expected: null } },
  { kind: 'schedule', order: { do: 'define', name: 's', definition } },
  { kind: 'schedule', order: { do: 'pause', name: 's' } },
  { kind: 'schedule', order: { do: 'resume', name: 's' } },
  { kind: 'schedule', order: { do: 'remove', name: 's' } },
  { kind: 'schedule', order: { do: 'due', name: 's', term: 1, from: null, until: 9, times: [8] } },
  { kind: 'schedule', order: { do: 'begin', name: 's', token: 2, node: 1 } },
  {
    kind: 'schedule',
    order: { do: 'end', name: 's', token: 2, due: 8, end: 'failed', error: 'e' },
  },
  { kind: 'schedule', order: { do: 'unbegun', name: 's', token: 2 } },
];

const worker = { node: 1, session: 2 };
const start = { at: 8, host: 'h' };
const report = { attempt: 1, outcome: 'timed-out', ms: 5, retryInMs: 6 } as const;
const registered = { definition, since: 3, creates: true, ...worker, host: 'h', runsMax: 4 };
/** The schedule commands of cluster format 5, in an order in which each takes effect. */
const JOB_COMMANDS: readonly ScheduleCommand[] = [
  { do: 'register', name: 's', ...registered },
  { do: 'runNow', name: 's', at: 7 },
  { do: 'begin', name: 's', token: 2, node: 1, start },
  { do: 'end', name: 's', token: 2, due: 7, end: 'failed', error: 'e', report },
  { do: 'runNow', name: 's', at: 9 },
  { do: 'begin', name: 's', token: 3, node: 1, start },
  { do: 'cancel', name: 's', due: 7 },
  { do: 'rollCall', term: 1, round: 0 },
  { do: 'present', ...worker },
  { do: 'unregister', name: 's', ...worker },
  { do: 'leave', ...worker },
];

const EXTENDED_COMMANDS: readonly ScheduleCommand[] = [
  { do: 'define', name: 's', definition: { ...definition, cron: intervalExpression(90_000) } },
  { do: 'due', name: 's', term: 1, from: 2, until: 4, times: [3], waits: true },
];

const member = { address: 'a:1', birth: 5, instance: { zone: 'z', since: 6, version: 1 } };
const MEMBERSHIP: MembershipVersion = {
  index: 1,
  config: { voters: [1], outgoing: [2], learners: [3], learnersNext: [4] },
  cluster: 7,
  members: new Map([[1, member]]),
  wishes: new Map([[2, { address: 'b:1', birth: 0, votes: true }]]),
  guests: new Map([[3, member]]),
  origin: { birth: 8, index: 9 },
  formats: 4,
  isGiven: false,
};

const STATUS_MESSAGES: StatusMessage[] = [
  { ask: 'all' },
  {
    statuses: [
      {
        ageMs: 1,
        status: {
          name: 'n',
          version: 'v',
          uptimeMs: 2,
          memoryBytes: 3,
          memoryLimitBytes: 4,
          diskBytes: 5,
          diskLimitBytes: 6,
          lastBackupAt: 7,
          problems: [{ name: 'ALARM', detail: 'd' }],
          id: 8,
          role: 'leader',
          leader: 8,
          term: 9,
          commitIndex: 10,
          appliedIndex: 11,
          links: [{ to: 12, state: 'reversed', problem: 'p', roundTripMs: 13, ageMs: 14 }],
        },
      },
    ],
  },
];

const GUEST_MESSAGES: GuestMessage[] = [
  { kind: 'here', pageIndex: 1, lacksTables: true },
  { kind: 'call', id: 'c', request: { do: 'propose' }, timeoutMs: 1 },
  { kind: 'call', id: 'c', request: { do: 'read' }, timeoutMs: 1 },
  { kind: 'call', id: 'c', request: { do: 'openSession' }, timeoutMs: 1 },
  {
    kind: 'call',
    id: 'c',
    request: { do: 'proposeInSession', session: 1, sequence: 2 },
    timeoutMs: 1,
  },
  { kind: 'call', id: 'c', request: { do: 'closeSession', session: 1 }, timeoutMs: 1 },
  {
    kind: 'news',
    term: 1,
    founded: 2,
    after: 3,
    notes: [{ index: 4, term: 1, note: { kind: 'mark' } }],
    page: MEMBERSHIP,
  },
  { kind: 'tables', index: 1 },
  { kind: 'applied', id: 'c', index: 1, term: 2, sharedIndex: 3, result: 4 },
  { kind: 'failed', id: 'c', code: 'TIMEOUT', outcome: 'unknown', text: 't' },
  { kind: 'tooLarge' },
];

const INSTANCE_STATUS: InstanceStatus = {
  name: 'n',
  id: 1,
  birth: 2,
  serial: 3,
  address: 'a:1',
  zone: 'z',
  since: 4,
  version: 1,
  isLeaving: false,
  promisedCluster: 5,
  voterSets: [{ cluster: 5, halves: [[{ id: 1, address: 'a:1', birth: 2 }]] }],
  list: ['a:1'],
  proposes: true,
  state: 'held',
  copy: { index: 6, token: 7 },
  founded: 8,
  outlives: [9],
  reads: 12,
};

const STORE_CHECKS: CheckCommand[] = [
  { kind: 'ask', revision: 1 },
  { kind: 'ask' },
  { kind: 'hash', round: 1, member: 2, revision: 3, compacted: 4, hash: 5 },
];

function inheritedLockImage(): string {
  const table = new LockTable();
  table.apply({ index: 1, term: 1 }, { do: 'claim', name: 'l', id: 'c', ttlMs: 1000 });
  table.inherit(9);
  return [...table.image()!].join('\n');
}

function lockImage(): string {
  const table = new LockTable();
  table.apply({ index: 1, term: 1 }, { do: 'claim', name: 'l', id: 'c', ttlMs: 1000 });
  table.apply({ index: 2, term: 1 }, { do: 'lift', above: 9 });
  return [...table.image()!].join('\n');
}

function scheduleImage(): Uint8Array {
  const table = new ScheduleTable();
  const apply = (command: Parameters<ScheduleTable['apply']>[1]) =>
    table.apply({ term: 1 }, command, () => true);
  apply({ do: 'define', name: 's', definition });
  apply({ do: 'due', name: 's', term: 1, from: null, until: 9, times: [7, 8] });
  apply({ do: 'begin', name: 's', token: 2, node: 1 });
  apply({ do: 'end', name: 's', token: 2, due: 7, end: 'failed', error: 'e' });
  const records = new Map<string, Uint8Array>();
  table.save(records);
  return records.get('schedules')!;
}

/** The commands for stored schedules, and the records that they leave in a snapshot. */
function storedSamples(): (string | Uint8Array)[] {
  const options = {
    ttlMs: 1000,
    drainMs: 1,
    timeoutMs: 2,
    retries: 3,
    retryDelayMs: 4,
    retryDelayMaxMs: 5,
  };
  const upsert = (id: string, given: object) =>
    parseUpsert(
      id,
      { handler: 'h', ...given },
      { clock: { now: () => 0 }, createCalendar: systemCalendar },
    );
  const commands: ScheduleCommand[] = [
    { do: 'handle', handlers: ['h'], ...worker, host: 'h', runsMax: null },
    upsert('o', { at: 5, data: { a: 1 }, ...options }),
    upsert('s', { cron: '0 3 * * *', timeZone: 'Asia/Tokyo', missed: 'skip', crashed: 'skip' }),
  ];
  const runNow = { do: 'runNow', name: 's', at: 7 } as const;
  const changes = [
    runNow,
    { do: 'cancel', name: 's' },
    runNow,
    { do: 'pause', name: 's' },
  ] as const;
  const table = new ScheduleTable();
  for (const command of [...commands, ...changes]) table.apply({ term: 1 }, command, () => true);
  const records = new Map<string, Uint8Array>();
  table.save(records);
  return [
    ...commands.map(command => JSON.stringify(command)),
    STORED_SCHEDULES,
    ...table.stored.lines()!,
    ...records.values(),
  ];
}

const COMBINED_COMMANDS: readonly CombinedCommand[] = [
  { do: 'dueMany', commands: [{ do: 'due', name: 's', term: 1, from: 2, until: 4, times: [3] }] },
  { do: 'take', name: 's', id: '1/a', ttlMs: 1000, due: 3, attempts: 0, node: 1, start },
  { do: 'finish', name: 's', token: 2, due: 3, end: 'failed', error: 'e', report },
  { do: 'untake', name: 's', id: '1/a' },
];

const BINARY_LOCK_COMMANDS: readonly InternalCommand[] = [
  { kind: 'lock', order: { do: 'claim', name: 'é', id: '1/a', ttlMs: 1000, host: 'h' } },
  { kind: 'lock', order: { do: 'release', name: 'l', id: '1/a' } },
  { kind: 'lock', order: { do: 'renewMany', tokens: [7, 300] } },
];

const BINARY_GUEST_MESSAGES: readonly GuestMessage[] = [
  { kind: 'call', id: '1/1', request: { do: 'propose' }, timeoutMs: 5 },
  { kind: 'clientCall', id: '1/1', request: { do: 'propose' }, timeoutMs: 5 },
  { kind: 'applied', id: '1/1', index: 4, term: 2, sharedIndex: 3 },
  {
    kind: 'news',
    term: 1,
    founded: 2,
    after: 3,
    page: null,
    notes: [{ index: 4, term: 1, note: BINARY_LOCK_COMMANDS[1]! }],
  },
];

/** The records of the schedules and their workers after the first `count` of JOB_COMMANDS. */
function jobImages(count: number): Uint8Array[] {
  const table = new ScheduleTable();
  for (const command of JOB_COMMANDS.slice(0, count)) table.apply({ term: 1 }, command, () => true);
  const records = new Map<string, Uint8Array>();
  table.save(records);
  return [records.get('schedules')!, records.get('schedule-workers')!];
}

function mapImage(): string {
  const table = new MapTable();
  table.apply({ map: 'm', key: 'k', text: '1' });
  return [...table.lines()!].join('\n');
}

function unencodableResults(): unknown[] {
  const cyclic: unknown[] = [];
  cyclic.push(cyclic);
  const deep = Array.from({ length: 501 }).reduce(inner => [inner], []);
  return [() => {}, { a: new Map([['k', new WeakMap()]]) }, new (class Cart {})(), cyclic, deep];
}

function accessRecords(): Uint8Array[] {
  const backend = new MemoryBackend();
  new Accounts(backend).set({ isOn: true, revision: 2, secret: 's' });
  new AlarmTable(backend).apply({ action: 1, memberId: 1n, alarm: 1 }, true);
  return ['settings', 'alarms'].map(name => readRecord(backend, name)!);
}

const SAMPLES: Record<string, readonly (string | Uint8Array)[]> = {
  'internal command': INTERNAL_COMMANDS.map(internalCommandData),
  'combined schedule command': COMBINED_COMMANDS.map(order => JSON.stringify(order)),
  'taken run': [JSON.stringify({ taken: { request: '1/a', token: 2 } } satisfies Partial<Run>)],
  'binary lock command': BINARY_LOCK_COMMANDS.map(note => binaryCommandData(note)!),
  'binary guest message': BINARY_GUEST_MESSAGES.map(message => encodeBinary(message)!),
  'command prefix': [
    fencedData(bytes, { name: 'l', token: 1 }),
    tracedData(bytes, {
      traceparent: `00-${'a'.repeat(32)}-${'b'.repeat(16)}-01`,
      tracestate: 's',
    }),
  ],
  'refusal in a session': [refusalReply(Object.assign(new Error('m'), { code: 'C' }))],
  // Nodes compare checksums of their replies, so these texts are a format too.
  'unencodable result': unencodableResults().map(result => resultReply(result, jsonCodec)),
  'snapshot record': [lockImage(), scheduleImage(), mapImage()],
  'schedule command': JOB_COMMANDS.map(order => internalCommandData({ kind: 'schedule', order })),
  'schedule command of format 6': EXTENDED_COMMANDS.map(order => JSON.stringify(order)),
  'schedule record': [...jobImages(4), ...jobImages(8)],
  'stored schedule': storedSamples(),
  'result checksums': [encodeChecksumFile([{ version: 1, since: 2, indexes: [3], hashes: [4] }])],
  'configuration entry': [encodeAddressBook(MEMBERSHIP)],
  'guest message': GUEST_MESSAGES.map(message => jsonCodec.encode(message)),
  'instance status': [
    INSTANCE_STATUS,
    { ...INSTANCE_STATUS, reads: 5, holdsUpgrade: true } satisfies InstanceStatus,
    { ...INSTANCE_STATUS, checkpointProblem: 'p' } satisfies InstanceStatus,
  ].map(status => encodeStatus(status as InstanceStatus)),
  'status of an empty node': [encodeEmptyNodeStatus({ repair: true })],
  'status message': STATUS_MESSAGES.map(message => jsonCodec.encode(message)),
  'clock in a status': [JSON.stringify({ time: 1 } satisfies Partial<MemberStatus>)],
  'problem in a status': localProblem('MEMBER_LAGGING', 'd', 'degraded').map(one =>
    jsonCodec.encode(one),
  ),
  'server member': [
    encodeMember({
      id: 1,
      name: 'n',
      peerUrls: ['p'],
      clientUrls: ['c'],
      commands: 2,
      key: 'k',
      wideIds: true,
    }),
  ],
  'backup record': [
    encodeBackupRecord({ sequence: 1, claimedBy: 2, last: { member: 3, time: 4, revision: 5 } }),
  ],
  'compaction times': [encodeHistory(1, { sinceMs: 2, samples: [{ atMs: 3, revision: 4 }] })],
  outvoted: [encodeOutvoted(new Map([[1, 2]]))],
  'store check': STORE_CHECKS.map(command => JSON.stringify(command)),
  'access record': accessRecords(),
  'backup header': [
    JSON.stringify({ cluster: 1, index: 2, token: 3, time: 4 } satisfies BackupHeader),
    JSON.stringify({
      cluster: 1,
      index: 2,
      token: 3,
      time: 4,
      generation: 5,
      formats: 6,
      service: 's',
    } satisfies BackupHeader),
    JSON.stringify({
      log: { chain: 'log-1-2-a', mark: '3.b', changed: 4 },
    } satisfies Partial<BackupHeader>),
    JSON.stringify({ history: 1, keepMs: 2, isTimed: true } satisfies Partial<BackupHeader>),
  ],
  'card of a named node': RESTORE_STATUSES.map(restore => encodeEmptyNodeStatus({ restore })),
  'automatic membership': [
    encodeAddressBook({
      cluster: 1,
      members: new Map(),
      formats: 5,
      declared: { ...DECLARED, retired: [] },
    }),
    encodeEmptyNodeStatus(new Application(['a:1', 'b:1'], true).status),
    memberCard(DECLARED).card!,
    encodeAddressBook({
      cluster: 1,
      members: new Map(),
      formats: 9,
      declared: { ...DECLARED, returned: [2] },
    }),
  ],
  'write lock': [
    JSON.stringify({
      do: 'commit',
      writer: [1, 2],
      base: 3,
      next: 'free',
      takes: true,
    } satisfies TransactionCommand),
  ],
  lineage: [
    JSON.stringify(LINEAGE),
    encodeAddressBook({ cluster: 2, members: new Map(), predecessors: LINEAGE.predecessors }),
    JSON.stringify([{ cluster: 4, addresses: ['a:1'] }] satisfies Lineage['predecessors']),
    encodeBackupRecord({
      sequence: 1,
      claimedBy: 0,
      last: { member: 1, time: 2, revision: 3, cluster: 4 },
    }),
    JSON.stringify([
      { id: 1, name: 'a', address: 'a:1', bookAddress: 'b:1' },
    ] satisfies Lineage['voters']),
    JSON.stringify([
      { id: 1, name: 'a', address: 'a:1', isUndeclared: true },
    ] satisfies Lineage['voters']),
    JSON.stringify(parseLineage({ ...LINEAGE, time: 7, sequence: 8 })),
    JSON.stringify(parseLineage({ ...LINEAGE, isAutomatic: true, contests: [9] })),
    JSON.stringify(parseLineage({ ...LINEAGE, stop: { running: [1], applied: 9, lastWrite: 8 } })),
    JSON.stringify(parseLineage({ ...LINEAGE, contests: [9], forkOf: 9 })),
  ],
  clients: [
    JSON.stringify({
      kind: 'clientCall',
      id: '1/1',
      request: { do: 'read', query: { map: 'm', key: 'k', after: '1/1@0' }, lockTtlMs: 1 },
      timeoutMs: 2,
    } satisfies GuestMessage),
    JSON.stringify({ lockTerms: { waitMs: 1, ttlMsMax: 2 } } satisfies Partial<GuestMessage>),
    new MapReader(new MapTable(), '1/1').read({ map: 'm', key: 'k' })!,
  ],
  lease: [
    encodeLease({ ...NO_LEASE, state: 'running', taker: '1/0', replaced: [2], challenges: [3] }),
    JSON.stringify({ kind: 'leaseQuestion', askedAt: 1 } satisfies GuestMessage),
    JSON.stringify({
      kind: 'leaseAnswer',
      askedAt: 1,
      freshMs: 2,
      downMs: 3,
      grantTtlMs: 4,
      lockWaitMs: 5,
      replaced: [6],
    } satisfies GuestMessage),
    JSON.stringify({
      leaseWait: { reason: 'standby', detail: 'a' },
      lease: 'fresh',
      replaced: [1],
    } satisfies Partial<InstanceStatus>),
  ],
  journal: [
    encodeLease({
      ...NO_LEASE,
      cluster: 1,
      journal: 1,
      holders: [{ id: 2, address: 'a:1' }],
      machine: 'm',
    }),
    encodeRecord({
      sequence: 1,
      cluster: 2,
      after: 3,
      last: 4,
      covered: 5,
      bytes: 6,
      entries: [
        {
          index: 4,
          term: 7,
          kind: 'command',
          data: Uint8Array.of(56),
          session: 9,
          sequence: 10,
          config: null,
        },
      ],
    }).data,
    inheritedLockImage(),
    encodeStandbyMessage({
      header: {
        from: 1,
        version: 2,
        sentAt: 3,
        items: [{ id: 4, request: { do: 'propose' }, timeoutMs: 5 }],
      },
      data: [Uint8Array.of(54)],
    }),
    encodeStandbyMessage({
      header: { from: 1, version: 2, reads: 10, holdsUpgrade: true, sentAt: 3, items: [] },
      data: [],
    }),
    encodeStandbyMessage({
      header: {
        from: 1,
        lockWaitMs: 2,
        items: [
          { id: 3, index: 4, term: 5, needs: 6, result: 7 },
          { id: 8, code: 'TIMEOUT', outcome: 'unknown', text: 't' },
        ],
      },
      data: [new Uint8Array(), new Uint8Array()],
    }),
  ],
  'state version': [
    encodeStateVersion(
      { commandVersion: 2, snapshotReadableFrom: 1 },
      { version: 3, isInherited: false },
    )!,
  ],
  'command with a key': [keyedData(stampedData(bytes, { time: 1_800_000_000_000, seed: 5 }), 'k')],
  'idempotency keys': keyLines(),
  'schema command': SCHEMA_COMMANDS.map(order => internalCommandData({ kind: 'schema', order })),
  'late end of a run': [
    internalCommandData({
      kind: 'schedule',
      order: { do: 'end', name: 's', token: 2, due: 8, end: 'done', isLate: true },
    }),
  ],
  comparison: comparisonSamples(),
  'journal outcomes': [
    encodeRecord({
      sequence: 1,
      cluster: 2,
      after: 9,
      last: 9,
      covered: 5,
      bytes: 6,
      entries: [],
      outcomes: { code: 0x34333231, after: 3, upTo: 9, refused: [4, 7] },
    }).data,
  ],
  'closing snapshot': [jsonCodec.encode(fieldNamesOf({ b: [], a: { c: 1 } })), recentChanges()],
  'changing programs': changingPrograms(),
  'reads in rounds': [
    jsonCodec.encode({ wasRead: true } satisfies Partial<Report>),
    internalCommandData({ kind: 'types', order: { do: 'announce', node: 1, types: [] } }),
  ],
  'journal results': await journalResults(),
  'first format': [encodeFirstFormat(12)],
  legacy_alter_table: [
    jsonCodec.encode(
      pack([{ time: 1, format: 9, steps: [LEGACY_ON, LEGACY_OFF].map(({ sql }) => [sql, [], 0]) }]),
    ),
  ],
  'file access': [
    JSON.stringify({ access: { mode: 0o600, uid: 1, gid: 2 } } satisfies Partial<Roster>),
  ],
  'launcher place': [
    JSON.stringify({
      place: { machine: 'm', path: '/p', alias: '/a' },
    } satisfies Partial<LauncherRecord>),
  ],
  'folder entry': [undefined, 7].map(holes =>
    encodeEntry(
      fileEntry(['a/b'], { mode: 0o600, uid: 1, gid: 2 }, { size: 3, block: 4, mtimeMs: 5, holes }),
    ),
  ),
  'roster history': [
    JSON.stringify({
      stop: { epoch: 1, reason: 'r' },
      failures: [
        { node: 'n', release: 'v', exitCode: 2, reason: 'r', at: 3, count: 4, hasServed: true },
      ],
      launchers: { 5: { release: 'v', hasBackups: false, proven: null, isChosen: true } },
    } satisfies Partial<Roster>),
  ],
};

async function journalResults(): Promise<Uint8Array[]> {
  const outcomes = { code: 0x34333231, after: 3, upTo: 9, refused: [4], results: 0x38373635 };
  const record = {
    sequence: 1,
    cluster: 2,
    after: 9,
    last: 9,
    covered: 5,
    bytes: 6,
    entries: [],
    outcomes,
  };
  const header = { cluster: 2, index: 3, token: 4, time: 5, generation: 1, formats: 9 };
  const aside: Uint8Array[] = [];
  for await (const block of writeBackup(header, streamOf([bytes]), encodeJournal([record])))
    aside.push(block);
  const machine = new TypedMachine(objectMachine({ state: {}, commands: { a() {} } }));
  const state = new StateRecord({
    clock: { now: () => 0 },
    machine,
    scans: () => false,
    changed() {},
    beforeRestore: () => null,
    restored() {},
  });
  state.recordReplayLoss(10, true);
  return [encodeRecord(record).data, Buffer.concat(aside), jsonCodec.encode(state.table.losses)];
}

function comparisonSamples(): Uint8Array[] {
  const roster = { members: [1, 2, 3], voters: [1, 2, 3] };
  const state = {
    a: new Map([['k', new Set([1n, null])]]),
    b: [0.5, new Date(1), bytes, { c: true }],
  };
  const commands: ComparisonCommand[] = [
    { do: 'repair', keep: 1, ...roster },
    { do: 'copied', node: 2, source: 1, index: 1 },
    { do: 'copied', node: 3, source: 1, index: 1 },
    { do: 'started', node: 1, birth: 4 },
    { do: 'differs', node: 3, birth: 5, index: 4, others: [1, 2], ...roster },
    { do: 'scan', expected: [1, 2], ...roster },
    { do: 'scanned', round: 6, node: 1, program: 'p', engine: 'e', ...scanObject(state) },
  ];
  const table = emptyComparison(9);
  for (const [i, command] of commands.entries()) applyComparison(table, i + 1, command);
  return [
    ...commands.map(order => internalCommandData({ kind: 'compare', cluster: 9, order })),
    jsonCodec.encode(table),
    internalCommandData({
      kind: 'digest',
      node: 1,
      version: 2,
      mark: 3,
      hash: 4,
      ignoresWording: true,
    }),
  ];
}

function changingPrograms(): Uint8Array[] {
  const machine = new TypedMachine(objectMachine({ state: { a: [1] }, commands: { b() {} } }));
  const record = new StateRecord({
    clock: { now: () => 0 },
    machine,
    scans: () => true,
    changed() {},
    beforeRestore: () => null,
    restored() {},
  });
  const reply = resultReply({ b: 1, a: new Set([2]) }, jsonCodec);
  const print = { ...fingerprintOf(machine, { results: 1, refusals: 2 }, true), migration: 2 };
  const report = {
    node: 2,
    print,
    answered: 2,
    isOutvoted: false,
    isLeader: true,
    isLeaving: false,
    since: 3,
    version: 2,
    readableFrom: 1,
    code: 4,
  };
  const commands: AgreementCommand[] = [
    { do: 'keep', node: 2 },
    { do: 'begin', expected: [1, 2] },
    { do: 'report', round: 2, node: 2, report },
    { do: 'end', round: 2 },
    { do: 'fetch' },
    { do: 'holds', round: 2, node: 3 },
    { do: 'lost', loss: { round: 5, what: 'state.a', isSaved: true } },
    { do: 'begin', expected: [1] },
  ];
  for (const [i, command] of commands.entries()) record.apply(i + 1, command);
  record.recordResult(9, reply);
  const announce = { do: 'announce', node: 1, types: ['b'] } as const;
  const hash = machine.hasher.hashOf(reply);
  return [
    ...commands.map(order => internalCommandData({ kind: 'agree', order })),
    record.encode()!,
    internalCommandData({ kind: 'types', order: announce }),
    internalCommandData({ kind: 'types', order: { do: 'forget', nodes: [2] } }),
    new CommandTypes().after(announce).encode(),
    notSharedReply('b', [2]),
    encodeStateVersion({ commandVersion: 2 }, null, 1)!,
    internalCommandData({
      kind: 'compare',
      cluster: 9,
      order: { do: 'copied', node: 1, source: 2, index: 3, birth: 4 },
      isLasting: true,
    }),
    internalCommandData({
      kind: 'digest',
      node: 1,
      version: 2,
      mark: 3,
      hash,
      ignoresWording: true,
      ignoresOrder: true,
    }),
  ];
}

function recentChanges(): Uint8Array {
  const history = new ChangeHistory();
  history.restart(2, 1);
  history.add({ index: 3, term: 4, data: bytes }, resultReply(1, jsonCodec));
  return history.encode();
}

function keyLines(): string[] {
  const table = new KeyTable();
  table.advance(1_800_000_000_000);
  table.add('k', bytes, resultReply(1, jsonCodec));
  return [...table.lines()!];
}

/** Writes each byte that is not printable ASCII as `%xx`. */
function printable(sample: string | Uint8Array): string {
  const escaped = (byte: string) => `%${byte.charCodeAt(0).toString(16).padStart(2, '0')}`;
  return Buffer.from(sample)
    .toString('latin1')
    .replace(/[^ -~]/g, escaped);
}

test('stored and sent JSON has the recorded bytes', () => {
  const recorded = readFileSync(new URL('json-shapes.txt', import.meta.url), 'utf8');
  const lines = Object.entries(SAMPLES).flatMap(([name, samples]) =>
    samples.map(sample => `${name}: ${printable(sample)}`),
  );
  expect(lines).toEqual(recorded.trimEnd().split('\n'));
});
