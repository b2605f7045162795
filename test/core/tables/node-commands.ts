// Random commands for the tables of a library node. The compiler demands an entry here for each new kind and verb.

import type { LogId } from '../../../src/core/engine/raft/types.ts';
import type { StateRecord } from '../../../src/library/instances/agreement/state-record.ts';
import type { AgreementCommand } from '../../../src/library/instances/agreement/table.ts';
import type { InternalCommand } from '../../../src/library/node/formats/envelope.ts';
import type { ComparisonCommand } from '../../../src/library/node/formats/table-commands.ts';
import type { NodeTables } from '../../../src/library/node/tables/node-tables.ts';
import { lockNameOf } from '../../../src/shared/coordination/schedules/state.ts';
import type { Dice } from '../../support/dice.ts';
import { NODES } from './subject.ts';

export const LOCK_NAMES = ['a', 'b'];
export const TYPES = ['x', 'y'];
export const MIGRATIONS = ['one', 'two', 'three', 'four'];
const SCHEDULES = ['nightly', 'hourly'];
const STORED = ['report', 'mail'];

type Kind = InternalCommand['kind'];
type Order<K extends Kind> =
  Extract<InternalCommand, { kind: K }> extends { order: infer O } ? O : never;
type WithVerb<C, V> = C extends { do: infer Own } ? (V extends Own ? Omit<C, 'do'> : never) : never;
type ByVerb<C extends { do: string }> = { [V in C['do']]: WithVerb<C, V> };

/** The commands that change no table. */
type Stateless = 'mark' | 'digest' | 'answers';

export function internalCommand(
  dice: Dice,
  tables: NodeTables,
  at: LogId,
  kind: Exclude<Kind, Stateless>,
): InternalCommand {
  const node = dice.pick(NODES);
  switch (kind) {
    case 'lock':
      return { kind, order: lockCommand(dice, tables, at) };
    case 'schedule':
      return { kind, order: scheduleCommand(dice, tables, at) };
    case 'map': {
      const text = dice.chance(0.7) && { text: dice.pick(['1', '"ä\\n"']) };
      const expected = dice.chance(0.3) && { expected: dice.pick(['1', null]) };
      const place = { map: dice.pick(['m', 'n']), key: dice.pick(['3', '1', 'a\n', '__proto__']) };
      return { kind, order: { ...place, ...text, ...expected } };
    }
    case 'version':
      return { kind, node, version: dice.between(1, 3) };
    case 'types': {
      const announce = { node, types: dice.chance(0.2) ? null : dice.some(TYPES) };
      return { kind, order: oneOf<Order<'types'>>(dice, { announce, forget: { nodes: [node] } }) };
    }
    case 'compare':
      return { kind, cluster: 7, isLasting: true, order: comparisonCommand(dice, tables, at) };
    case 'agree':
      return { kind, order: agreementCommand(dice, tables.agreement as StateRecord) };
    case 'schema': {
      const from = dice.between(0, MIGRATIONS.length - 1);
      const commands = dice.some(TYPES);
      const migrations = [dice.chance(0.3) ? 'fails' : MIGRATIONS[from]!];
      const order = oneOf<Order<'schema'>>(dice, {
        announce: { node, migrations: [from], commands },
        migrate: { from, migrations, commands, stamp: { time: at.index, seed: 1 } },
      });
      return { kind, order };
    }
  }
}

/** @param usual Verbs that are chosen more often than the others. */
function oneOf<C extends { do: string }>(dice: Dice, all: ByVerb<C>, usual: C['do'][] = []): C {
  const verbs = usual.length > 0 && dice.chance(0.6) ? usual : (Object.keys(all) as C['do'][]);
  const verb = dice.pick(verbs);
  return { do: verb, ...(all[verb] as object) } as C;
}

function lockCommand(dice: Dice, { locks }: NodeTables, { index, term }: LogId): Order<'lock'> {
  const request = { name: dice.pick(LOCK_NAMES), id: dice.pick(['p', 'q', 'r']) };
  const tokens = [...locks.queues.values()].flat().map(({ token }) => token);
  return oneOf<Order<'lock'>>(
    dice,
    {
      claim: { ...request, ttlMs: dice.between(1, 600), ...(dice.chance(0.5) && { host: 'h' }) },
      renew: request,
      renewMany: { tokens: dice.some(tokens) },
      release: request,
      lift: { above: locks.tokenAt(index) + dice.between(-9, 3) },
      pass: { term, ms: dice.between(100, 400) },
    },
    ['claim', 'pass'],
  );
}

function scheduleCommand(
  dice: Dice,
  tables: NodeTables,
  { index, term }: LogId,
): Order<'schedule'> {
  const { schedules, locks } = tables;
  const name = dice.pick([...SCHEDULES, ...STORED]);
  const node = dice.pick(NODES);
  const schedule = schedules.get(name);
  const run = schedule?.runs[0];
  const now = 1000 * index;
  const worker = { node, session: dice.chance(0.9) ? 1 : 2 };
  const newWorker = { ...worker, host: 'h', runsMax: dice.pick([null, 1]) };
  const definition = {
    cron: dice.pick(['* * * * *', '0 * * * *']),
    timeZone: 'UTC',
    missed: dice.pick(['run-once', 'skip', 'run-all']),
    crashed: dice.pick(['run-again', 'skip']),
  };
  const fence = { name, token: locks.holder(lockNameOf(name))?.token ?? index };
  const start = { at: now, host: 'h' };
  const due = { name, term, from: schedule?.until ?? null, until: now, times: [now - 1, now] };
  const request = { name, id: dice.pick(['s', 't', 'u']) };
  const outcome = dice.pick(['done', 'failed']);
  const retry = outcome === 'failed' && dice.chance(0.5) && { retryInMs: 10 };
  const report = { attempt: run?.attempt ?? 1, outcome, ms: 5, ...retry };
  const end = { ...fence, due: run?.due ?? 0, end: outcome, report };
  return oneOf<Order<'schedule'>>(
    dice,
    {
      define: { name: dice.pick(SCHEDULES), definition },
      register: { ...newWorker, name: dice.pick(SCHEDULES), definition, since: now, creates: true },
      upsert: {
        name: dice.pick(STORED),
        definition,
        stored: { handler: dice.pick(TYPES), data: '1' },
      },
      handle: { ...newWorker, handlers: dice.some(TYPES) },
      unregister: { ...worker, name },
      present: worker,
      leave: worker,
      rollCall: { term, round: schedules.workers.round },
      pause: { name },
      resume: { name },
      remove: { name },
      runNow: { name, at: now },
      cancel: { name },
      due,
      dueMany: { commands: [{ do: 'due', ...due, waits: true }] },
      begin: { ...fence, node, start },
      unbegun: fence,
      take: {
        ...request,
        ttlMs: 100,
        due: run?.due ?? 0,
        attempts: run?.attempt ?? 0,
        node,
        start,
      },
      untake: request,
      end,
      finish: end,
    },
    ['register', 'upsert', 'handle', 'due', 'take', 'finish'],
  );
}

function comparisonCommand(
  dice: Dice,
  { comparison }: NodeTables,
  { index }: LogId,
): ComparisonCommand {
  const node = dice.pick(NODES);
  const others = NODES.filter(other => other !== node);
  const roster = { members: NODES, voters: NODES };
  const slice = { parts: [['t', dice.between(1, 2)] as const], next: dice.pick([null, 'u']) };
  return oneOf<ComparisonCommand>(
    dice,
    {
      started: { node, birth: dice.between(1, 2) },
      copied: { node, source: others[0]!, index },
      scan: { ...roster, expected: NODES },
      scanned: { ...slice, round: comparison.round?.index ?? 0, node, program: 'p', engine: 'e' },
      differs: { ...roster, node, birth: 1, index, others },
      repair: { ...roster, keep: node },
    },
    ['scanned'],
  );
}

function agreementCommand(dice: Dice, record: StateRecord): AgreementCommand {
  const node = dice.pick(NODES);
  const round = record.table.round?.index ?? record.table.decidedAt;
  const own = record.print ?? record.presentPrint(false);
  const print = dice.chance(0.7) ? own : { ...own, results: 1, parts: [] };
  const roles = { isOutvoted: false, isLeader: node === 1, isLeaving: false };
  const report = {
    ...roles,
    node,
    print,
    answered: 2,
    since: node,
    version: 1,
    readableFrom: 1,
    code: 1,
  };
  return oneOf<AgreementCommand>(
    dice,
    {
      begin: { expected: NODES },
      report: { round, node, report },
      end: { round },
      fetch: {},
      holds: { round, node },
      lost: { loss: { round, what: 'state', isSaved: dice.chance(0.5) } },
      keep: { node },
    },
    ['begin', 'report'],
  );
}
