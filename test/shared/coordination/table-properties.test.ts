// Random commands on the schedule table, and the rules that hold after each of them.

import { deepEqual, equal, notEqual, ok } from 'node:assert/strict';
import { expect, test } from 'vitest';
import type { NodeTables } from '../../../src/library/node/tables/node-tables.ts';
import type { CoordinationCommand } from '../../../src/shared/coordination/host.ts';
import { JobProblems } from '../../../src/shared/coordination/schedules/job-problems.ts';
import { ScheduleSearch } from '../../../src/shared/coordination/schedules/search.ts';
import { currentRun, type Schedule } from '../../../src/shared/coordination/schedules/state.ts';
import { systemCalendar } from '../../../src/shared/coordination/system-calendar.ts';
import { internalCommand } from '../../core/tables/node-commands.ts';
import { Dice } from '../../support/dice.ts';
import { VirtualClock } from '../../support/virtual-clock.ts';
import { Tables } from './log-cluster.ts';

type Command = Exclude<CoordinationCommand, { kind: 'map' }>;

const ALWAYS_ACCEPTED = ['dueMany', 'untake', 'handle'];
const ACCEPTED_IF_KNOWN = ['pause', 'resume', 'remove'];
/** These may end a lost run, and then find no other one to begin. */
const MAY_END_LOST_RUN = ['begin'];

function* steps(seed: number, tables: Tables, count: number) {
  const dice = new Dice(seed);
  for (let index = 1; index <= count; index++) {
    const at = { index, term: 1 };
    const kind = dice.chance(0.1) ? 'lock' : 'schedule';
    const command = internalCommand(dice, tables as unknown as NodeTables, at, kind) as Command;
    yield { order: command.order, apply: () => tables.apply({ ...at, command }) };
  }
}

function partsOf({ schedules: table }: Tables) {
  const clock = new VirtualClock();
  const parts = { clock, table, createCalendar: systemCalendar };
  const problems = new JobProblems(parts);
  table.moved = (name, schedule) => problems.tableChanged(name, schedule);
  table.onHandlersChanged = () => problems.handlersChanged();
  return { ...parts, problems };
}

test.each([1, 2, 3])('each change is announced, and runs stay with their nodes, seed %i', seed => {
  const tables = new Tables();
  const table = tables.schedules;
  const announced = new Map<string, string>();
  table.moved = (name, schedule) =>
    schedule ? announced.set(name!, JSON.stringify(schedule)) : announced.delete(name!);
  const registered = () => JSON.stringify([...table.registered()]);
  for (const { order, apply } of steps(seed, tables, 1200)) {
    const before = {
      texts: new Map(announced),
      registered: registered(),
      revision: table.revision,
    };
    const result = apply();
    const where = JSON.stringify(order);
    const texts = new Map([...table.all()].map(([name, one]) => [name, JSON.stringify(one)]));
    deepEqual(announced, texts, where);
    equal(table.size, texts.size);
    if (registered() !== before.registered) notEqual(table.revision, before.revision, where);
    if (result === false && !MAY_END_LOST_RUN.includes(order.do))
      deepEqual(texts, before.texts, where);
    if (ALWAYS_ACCEPTED.includes(order.do)) equal(result, true, where);
    if (ACCEPTED_IF_KNOWN.includes(order.do) && 'name' in order)
      equal(result, before.texts.has(order.name), where);
    for (const [name, schedule] of table.all()) {
      const run = currentRun(schedule);
      const node = schedule.assigned?.node;
      const nodes = table.workers.nodesFor(schedule);
      const hasWorker = nodes.some(one => !table.workers.get(one)!.isAway);
      if (run === undefined) equal(node, undefined, where);
      else if (run.token === 0 && node !== undefined) ok(nodes.includes(node), where);
      else if (run.token === 0 && schedule.stored) ok(!hasWorker, where);
      const old: Schedule | null = JSON.parse(before.texts.get(name) ?? 'null');
      const goesOn = run?.token && old?.runs[0]?.token === run.token && old.runs[0].due === run.due;
      if (goesOn && !schedule.stored && order.do !== 'begin')
        equal(node, old.assigned?.node, where);
    }
    const assigned = [...table.stored.all].filter(([, one]) => one.assigned).map(([name]) => name);
    deepEqual(table.stored.assigned().sort(), assigned.sort(), where);
  }
});

test.each([1, 2])('the cached problems are those of a full check, seed %i', seed => {
  const tables = new Tables();
  const { clock, table, problems } = partsOf(tables);
  const seen = new Set<string>();
  const bySubject = (a: { subject: string }, b: { subject: string }) =>
    a.subject.localeCompare(b.subject);
  for (const { apply } of steps(seed, tables, 800)) {
    const before = problems.all();
    apply();
    clock.skip(999);
    deepEqual(
      problems.all(),
      before.filter(({ subject }) => table.get(subject)),
    );
    clock.skip(1);
    const all = [...table.all()].flatMap(([name, schedule]) => problems.of(name, schedule) ?? []);
    deepEqual(problems.all().toSorted(bySubject), all.sort(bySubject));
    for (const { name } of all) seen.add(name);
  }
  expect([...seen]).toEqual(expect.arrayContaining(['JOB_FAILING', 'JOB_NOT_RUNNING']));
});

test.each([1, 2, 5, 40])('pages of %i list each match once, in the order of names', async size => {
  const dice = new Dice(size);
  const tables = new Tables();
  const parts = partsOf(tables);
  const definition = {
    cron: '@every 5s',
    timeZone: 'UTC',
    missed: 'skip',
    crashed: 'skip',
  } as const;
  const names = [...new Set(Array.from({ length: 60 }, () => `Job ${dice.between(0, 999)}`))];
  const paused = dice.some(names);
  for (const name of names)
    parts.table.apply({ term: 1 }, { do: 'define', name, definition }, Boolean);
  for (const name of paused) parts.table.apply({ term: 1 }, { do: 'pause', name }, Boolean);
  const search = new ScheduleSearch(
    { ...parts, read: async query => query(), propose: async () => true },
    parts.problems,
  );
  for (const [query, matches] of [
    [{}, names],
    [{ filter: 'paused' }, paused],
    [{ search: 'JOB 1' }, names.filter(name => name.startsWith('Job 1'))],
  ] as const) {
    const sorted = matches.toSorted();
    for (let offset = 0; offset <= sorted.length; offset += size) {
      const page = await search.page({ ...query, after: sorted[offset - 1] ?? '' }, size);
      expect([page.offset, page.details.map(({ name }) => name)]).toEqual([
        offset,
        sorted.slice(offset, offset + size),
      ]);
    }
  }
  const withProblem = names.filter(name => !paused.includes(name)).sort();
  expect((await search.problemsFirst(size)).map(({ name }) => name)).toEqual(
    [...withProblem, ...paused.sort()].slice(0, size),
  );
});
