// The three kinds of a library node's state: in memory, on disk with a schema, and on disk with transactions.

import { jsonCodec } from '../../../src/core/base/json-codec.ts';
import type { LogId } from '../../../src/core/engine/raft/types.ts';
import { StateRecord } from '../../../src/library/instances/agreement/state-record.ts';
import { openState } from '../../../src/library/node/durable/open-state.ts';
import {
  commandData,
  fencedData,
  internalCommandData,
  keyedData,
  stampedData,
  transactionData,
} from '../../../src/library/node/formats/envelope.ts';
import { REPLIES } from '../../../src/library/node/formats/reply.ts';
import { HAS_SCHEMA } from '../../../src/library/node/interfaces/machine-schema.ts';
import type { AnyStateMachine } from '../../../src/library/node/interfaces/state-machine.ts';
import { TRANSACTION_ENGINE } from '../../../src/library/node/interfaces/transaction-engine.ts';
import { TypedMachine } from '../../../src/library/node/machine/typed-machine.ts';
import type { TransactionCommand } from '../../../src/library/node/tables/transaction-table.ts';
import type { Dice } from '../../support/dice.ts';
import { DurableList, List, ListDisk } from '../../support/list-machines.ts';
import { internalCommand, LOCK_NAMES, MIGRATIONS, TYPES } from './node-commands.ts';
import { NODES, type Subject } from './subject.ts';

type Node = TypedMachine<AnyStateMachine>;

const KEYS = ['k', 'l', 'm', 'n', 'o', 'p'];
const HOUR_MS = 3_600_000;
const KINDS = [
  'lock',
  'lock',
  'schedule',
  'schedule',
  'schedule',
  'map',
  'version',
  'types',
  'compare',
] as const;
/** Small, so that the records of a durable machine are an image at some times, and changes at others. */
const RECORD_LIMITS = { changesBytesMin: 2000, queuedBytesPerCommit: 1000 };

const TABLES: Subject<Node>['tables'] = {
  NodeTables: ({ tables }) => [
    tables.format,
    tables.lastChangeIndex,
    NODES.map(id => tables.versionAt(id)),
  ],
  Comparison: ({ tables }) => tables.comparison,
  CommandTypes: ({ tables: { types } }) => [
    types.nodes,
    types.withoutMachine,
    TYPES.map(type => types.lacking(type)),
  ],
  KeyTable: ({ tables }) => KEYS.map(key => tables.keys.find(key, jsonCodec.encode(1))),
  LockTable: ({ locks }) => [locks.clock, [...locks.queues], locks.tokenAt(0), locks.longestTtlMs],
  MapTable: ({ maps }) => maps.sizes().map(([name]) => [name, maps.keys(name), maps.texts(name)]),
  ScheduleTable: ({ schedules }) => [...schedules.registered()],
  // The image does not tell an `assigned` of null from a missing one.
  StoredTable: ({ schedules: { stored } }) => [
    [...stored.all].map(([name, schedule]) => [name, { assigned: null, ...schedule }]),
    stored.assigned().sort(),
    stored.missingHandlers().sort(),
  ],
  Workers: ({ schedules: { workers } }) => [
    workers.round,
    workers.isInDoubt,
    workers.handlers,
    NODES.map(id => workers.get(id)),
  ],
};

/** The proposers' clocks disagree, and run so fast that keys expire. */
function timeAt(dice: Dice, { index }: LogId): number {
  return (index + dice.between(0, 5)) * HOUR_MS;
}

function userCommand(dice: Dice, { locks }: Node, at: LogId, command: unknown): Uint8Array {
  const stamped = stampedData(commandData(jsonCodec.encode(command), 1), {
    time: timeAt(dice, at),
    seed: 1,
  });
  const keyed = keyedData(stamped, dice.pick(KEYS));
  const name = dice.pick(LOCK_NAMES);
  return dice.chance(0.2)
    ? fencedData(keyed, { name, token: locks.holder(name)?.token ?? 1 })
    : keyed;
}

function transaction(dice: Dice, { backend }: Node, at: LogId): Uint8Array {
  const { holder, version: base } = backend!.transactions!.lock;
  const writer = (dice.chance(0.6) && holder) || ([dice.pick(NODES), dice.between(1, 2)] as const);
  const keys = [[`key ${at.index}`, 1, timeAt(dice, at), Uint8Array.of(1)] as const];
  const next = dice.pick(['keep', 'queue', 'pass', 'free']);
  const command = dice.pick<TransactionCommand>([
    { do: 'acquire', writer },
    { do: 'acquire', writer, expired: base },
    {
      do: 'commit',
      writer,
      base,
      next,
      keys,
      holdMs: dice.between(0, 9),
      ...(holder === null && { takes: true }),
    },
    { do: 'release', writer, base },
  ]);
  return transactionData(jsonCodec.encode(command), false);
}

const inMemory: Subject<Node> = {
  name: 'an instance in memory',
  replies: REPLIES,
  async create() {
    const machine: Node = new TypedMachine(new List());
    machine.tables.agreement = new StateRecord({
      machine,
      clock: { now: () => 0 },
      scans: () => true,
      changed() {},
      restored() {},
      beforeRestore: () => null,
    });
    return machine;
  },
  command: (dice, machine, at) =>
    dice.chance(0.2)
      ? userCommand(dice, machine, at, dice.between(1, 2))
      : internalCommandData(
          internalCommand(dice, machine.tables, at, dice.pick([...KINDS, 'agree', 'agree'])),
        ),
  tables: {
    ...TABLES,
    AgreementTable: ({ tables, applied }) => {
      const record = tables.agreement as StateRecord;
      return [
        record.table,
        record.print,
        record.keptAt,
        record.outvoted,
        record.resultsAt(applied.index),
      ];
    },
  },
};

function onDisk(declarations: object): Pick<Subject<Node>, 'replies' | 'create' | 'reopen'> {
  const disks = new WeakMap<Node, ListDisk>();
  async function open(disk: ListDisk): Promise<Node> {
    const user = Object.assign(new DurableList(disk), declarations);
    const machine: Node = new TypedMachine(
      user,
      {},
      undefined,
      await openState(user, 'state', RECORD_LIMITS),
    );
    await machine.load(error => {
      throw error;
    });
    disks.set(machine, disk);
    return machine;
  }
  return {
    replies: REPLIES,
    create: () => open(new ListDisk()),
    reopen: async machine => {
      await machine.flush();
      return open({ ...disks.get(machine)! });
    },
  };
}

const withSchema: Subject<Node> = {
  name: 'a durable machine with a schema',
  ...onDisk({
    [HAS_SCHEMA]: {
      migrations: MIGRATIONS,
      commands: TYPES,
      migrate([migration]: string[]) {
        if (migration === 'fails') throw new Error('a wrong migration');
      },
    },
    apply: () => 1,
  }),
  command(dice, machine, at) {
    if (dice.chance(0.2)) return userCommand(dice, machine, at, { type: dice.pick(TYPES) });
    // A node with a schema announces its types there.
    const kind = dice.pick([...KINDS, 'schema']);
    return internalCommandData(
      internalCommand(dice, machine.tables, at, kind === 'types' ? 'schema' : kind),
    );
  },
  tables: {
    ...Object.fromEntries(Object.entries(TABLES).filter(([name]) => name !== 'CommandTypes')),
    SchemaTable: ({ backend }) => {
      const schema = backend!.schema!;
      const enabled = TYPES.map(type => schema.isEnabled({ type }));
      return [
        schema.applied,
        schema.isBehindProgram,
        enabled,
        NODES.map(id => schema.announcedBy(id)),
      ];
    },
  },
};

const withTransactions: Subject<Node> = {
  name: 'a durable machine with transactions',
  ...onDisk({ [TRANSACTION_ENGINE]: {} }),
  command: (dice, machine, at) =>
    dice.chance(0.3)
      ? transaction(dice, machine, at)
      : internalCommandData(internalCommand(dice, machine.tables, at, dice.pick(KINDS))),
  tables: {
    ...TABLES,
    KeyTable: ({ tables }) => [...(tables.keys.lines() ?? [])],
    TransactionTable: ({ backend }) => backend!.transactions!.lock,
  },
};

export const NODE_SUBJECTS = [inMemory, withSchema, withTransactions];
