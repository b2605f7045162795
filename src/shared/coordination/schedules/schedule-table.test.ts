import { expect, test } from 'vitest';
import type { ScheduleCommand } from './commands.ts';
import { ScheduleTable } from './schedule-table.ts';
import type { Definition } from './state.ts';

const DAILY = { cron: '0 3 * * *', timeZone: 'UTC', missed: 'run-all' } as const;

/** A schedule whose times 1, 2 and 3 are due, and one node after the other that holds its lock. */
class Job {
  readonly table = new ScheduleTable();
  #holder = 0;

  constructor(crashed: Definition['crashed'] = 'run-again') {
    this.order({ do: 'define', name: 'job', definition: { ...DAILY, crashed } });
    this.order({ do: 'due', name: 'job', term: 1, from: null, until: 3, times: [1, 2, 3] });
  }

  order(order: ScheduleCommand): boolean | number {
    return this.table.apply({ term: 1 }, order, ({ token }) => token === this.#holder);
  }

  /** The lock goes to the next holder, which takes a run. Gives its due time. */
  take(token: number): number | undefined {
    this.#holder = token;
    this.order({ do: 'begin', name: 'job', token, node: token });
    return this.table.runUnder({ name: 'job', token })?.due;
  }

  end(token: number, due: number): boolean | number {
    return this.order({ do: 'end', name: 'job', token, due, end: 'done' });
  }
}

test('a run in which three nodes were lost is given up', () => {
  const job = new Job();
  expect([1, 2, 3, 4].map(token => job.take(token))).toEqual([1, 1, 1, 2]);
  expect(job.table.get('job')!.last).toMatchObject({ due: 1, end: 'crashed' });
});

test('a node that took a run and never began it was not lost by it', () => {
  const job = new Job();
  expect([1, 2, 3].map(token => job.take(token))).toEqual([1, 1, 1]);
  job.order({ do: 'unbegun', name: 'job', token: 1 });
  expect(job.take(4)).toBe(1);
  job.order({ do: 'unbegun', name: 'job', token: 4 });
  expect(job.take(5)).toBe(1);
});

test('a run that was never begun can be taken by the next node, also where crashed runs are skipped', () => {
  const job = new Job('skip');
  expect(job.take(1)).toBe(1);
  job.order({ do: 'unbegun', name: 'job', token: 1 });
  expect(job.take(2)).toBe(1);
  expect(job.take(3)).toBe(2);
});

test('the end of a run that comes once more ends no other run', () => {
  const job = new Job();
  expect(job.take(1)).toBe(1);
  expect(job.end(1, 1)).toBe(true);
  expect(job.take(1)).toBe(2);
  expect(job.end(1, 1)).toBe(true);
  expect(job.table.runUnder({ name: 'job', token: 1 })!.due).toBe(2);
});

test('a node that has lost the lock does not take the run from its holder', () => {
  const job = new Job();
  job.take(1);
  job.take(2);
  expect(job.order({ do: 'begin', name: 'job', token: 1, node: 1 })).toBe(false);
  expect(job.table.runUnder({ name: 'job', token: 2 })?.due).toBe(1);
});
