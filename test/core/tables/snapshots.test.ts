// Every replicated table survives a snapshot: a copy that is loaded at any index gives the same answers and the same
// bytes from there on as the original, which is never loaded.

import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import { expect, test } from 'vitest';
import { NodeTables } from '../../../src/library/node/tables/node-tables.ts';
import { Dice } from '../../support/dice.ts';
import { seedRange } from '../../support/proof.ts';
import { seedsIn } from '../../support/storm-seeds.ts';
import { NODE_SUBJECTS } from './node-subjects.ts';
import { SERVER_SUBJECT } from './server-subject.ts';
import { Copy, DRIVER_TABLES, type Subject } from './subject.ts';

// A subject only gets the machines that it has created.
const SUBJECTS = [...NODE_SUBJECTS, SERVER_SUBJECT] as unknown as readonly Subject[];
const ENTRIES = 300;
const TABLE_NAME = /(?<=\n(?:export )?(?:class|interface) )\w+(?:Tables?|Book)\b/g;

/** Types with the name of a table that are not replicated state, or only a part of a table that the property covers. */
const NOT_REPLICATED = [
  ...['MethodTable', 'DynamicTable'], // HTTP/2
  ...['WritableTable', 'PlainTable', 'DataTable', 'MemoryTables'], // the store's backend
  'PeerTable', // what one instance has heard
  'CommittedTables', // a LockTable and a ScheduleTable
];
/** The fields of NodeTables, each with its table, or null if a snapshot does not keep it. */
const NODE_FIELDS: Record<string, string | null> = {
  locks: 'LockTable',
  maps: 'MapTable',
  schedules: 'ScheduleTable',
  keys: 'KeyTable',
  comparison: 'Comparison',
  types: 'CommandTypes',
  agreement: 'AgreementTable',
  names: 'NodeTables',
  lastChangeIndex: 'NodeTables',
  onShared: null,
  sharedIndex: null,
  lastWriteIndex: null,
};

/** Returns the names of the tables that the commands have changed. */
async function run(subject: Subject, seed: number): Promise<string[]> {
  const dice = new Dice(seed);
  const create = async () => new Copy(subject, await subject.create());
  const original = await create();
  const unused = structuredClone(original.queries());
  const changed = new Set<string>();
  let copy = await create();
  let behind = await create();
  for (let index = 1; index <= ENTRIES; index++) {
    const entry = original.nextEntry(dice);
    assert.deepEqual(copy.apply(entry), original.apply(entry), `the answer at index ${index}`);
    if (!dice.chance(0.06) && index < ENTRIES) continue;
    await compare(copy, original);
    if (subject.reopen && dice.chance(0.5)) {
      copy = new Copy(subject, await subject.reopen(copy.machine));
      copy.loadDriverTables(original);
    } else {
      // A restarted node loads into empty tables, and a follower into those of an earlier index.
      const target = dice.chance(0.5) ? behind : await create();
      await target.install(copy);
      [copy, behind] = [target, copy];
    }
    await compare(copy, original);
    for (const [name, answers] of Object.entries(original.queries()))
      if (!isDeepStrictEqual(answers, unused[name])) changed.add(name);
  }
  return [...changed];
}

async function compare(copy: Copy, original: Copy): Promise<void> {
  assert.deepEqual(copy.machine.applied, original.machine.applied);
  assert.deepEqual(copy.queries(), original.queries());
  assert.equal(
    (await copy.bytes()).toString('latin1'),
    (await original.bytes()).toString('latin1'),
  );
}

for (const subject of SUBJECTS) {
  test(`the tables of ${subject.name} survive snapshots`, { timeout: 600_000 }, async () => {
    const changed = new Set<string>();
    for (const seed of seedsIn(seedRange({ ci: '1-2', proof: '1-300' }))) {
      const names = await run(subject, seed).catch(cause => {
        throw new Error(`KONTIKI_SEED=${seed} fails`, { cause });
      });
      for (const name of names) changed.add(name);
    }
    // A table that no command reaches would pass unchecked.
    expect([...changed].sort()).toEqual([...DRIVER_TABLES, ...Object.keys(subject.tables)].sort());
  });
}

test('every replicated table is among those of the property', () => {
  const covered = [...DRIVER_TABLES, ...SUBJECTS.flatMap(({ tables }) => Object.keys(tables))];
  const declared = ['core', 'shared', 'library', 'etcd'].flatMap(top => {
    const folder = new URL(`../../../src/${top}/`, import.meta.url);
    return (readdirSync(folder, { recursive: true }) as string[])
      .filter(path => /(?<!\.test)\.ts$/.test(path))
      .flatMap(path => readFileSync(new URL(path, folder), 'latin1').match(TABLE_NAME) ?? []);
  });
  const advice = 'add it to a subject of this folder, with commands that change it';
  expect(declared).toEqual(expect.arrayContaining(NOT_REPLICATED));
  expect(
    declared.filter(name => ![...covered, ...NOT_REPLICATED].includes(name)),
    advice,
  ).toEqual([]);
  const fields = Object.keys(new NodeTables({ now: () => 0, log() {} }));
  expect(fields.sort(), advice).toEqual(Object.keys(NODE_FIELDS).sort());
  expect([...covered, null]).toEqual(expect.arrayContaining(Object.values(NODE_FIELDS)));
});
