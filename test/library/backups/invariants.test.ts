// The invariants of src/library/node/backups/README.md, on seeded histories of a location in memory.

import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { historyOf } from '../../../src/core/members/histories.ts';
import { parseTarget, type Target } from '../../../src/library/node/backups/log/target.ts';
import { seedRange } from '../../support/proof.ts';
import { seedsIn } from '../../support/storm-seeds.ts';
import type { History, Write } from './location.ts';
import { type Fault, KEEP, Scenario, TOKEN } from './scenario.ts';

const SEEDS = seedsIn(seedRange({ ci: '1-8', proof: '1-300' }));
const FAULTS: readonly Fault[] = [
  'lost',
  'damaged',
  'clock',
  'outage',
  'neighbour',
  'fork',
  'restore',
  'copy',
];
const STEPS = 30;
const TARGETS = 6;

const timesOf = (writes: readonly Write[]) => writes.map(({ trueTime }) => trueTime);
const beginsWith = (all: readonly Write[], first: readonly Write[]) =>
  first.every(({ trueTime }, i) => all[i]?.trueTime === trueTime);

/** Runs `check` for each seed, with all of `always` and some of `sometimes`. It returns whether it had anything to check. */
function invariant(
  name: string,
  always: readonly Fault[],
  sometimes: readonly Fault[],
  check: (scenario: Scenario) => Promise<boolean>,
): void {
  test(name, async () => {
    const applied: boolean[] = [];
    for (const seed of SEEDS) {
      const faults = [...always, ...sometimes.filter((_, i) => ((seed * 37) >> i) & 1)];
      const scenario = await new Scenario(seed, faults).play(STEPS);
      const fail = (cause: Error) =>
        Promise.reject(new Error(`seed ${seed} with ${faults}: ${cause.message}`, { cause }));
      applied.push(await check(scenario).catch(fail));
    }
    if (SEEDS.length >= 8) expect(applied).toContain(true);
  }, 600_000);
}

/** Restores random targets. `histories` are those that the target's id may mean. */
async function restores(scenario: Scenario, by: Target['by']) {
  const { dice, location } = scenario;
  const all = [];
  for (let i = 0; i < TARGETS; i++) {
    const history = dice.pick(scenario.histories);
    const cluster = dice.pick([history.cluster, historyOf(history)]);
    const { index, writes } = dice.pick(history.entries.slice(1)) ?? history.last;
    const time = (writes[0]?.trueTime ?? location.clock.now()) - dice.pick([0, 0, 1, 100_000]);
    const target = { cluster, by, value: by === 'time' ? time : index, extra: 0 };
    const histories = scenario.histories.filter(one =>
      cluster === history.history ? one === history : one.cluster === history.cluster,
    );
    all.push({ target, histories, result: await scenario.restore(target) });
  }
  return all;
}

/** The stored writes up to a time. A restore does not split an entry. */
function storedUpTo(history: History, time: number): Write[] {
  const later = history.entries
    .slice(1)
    .find(({ writes }) => writes.some(({ trueTime }) => trueTime > time));
  return history.writesUpTo(
    Math.min((later?.index ?? Infinity) - 1, Math.max(...history.stored.values())),
  );
}

describe('A target', () => {
  invariant(
    'B1: by index gets exactly the writes of one history up to there, or is refused',
    [],
    FAULTS,
    async scenario => {
      const done = (await restores(scenario, 'position')).filter(
        ({ result }) => result.writes !== null,
      );
      for (const { target, histories, result } of done) {
        expect(result).toMatchObject({ index: target.value });
        expect(histories.map(one => timesOf(one.writesUpTo(target.value)))).toContainEqual(
          timesOf(result.writes!),
        );
      }
      return done.length > 0;
    },
  );

  invariant('B2: by time gets no later write', ['clock'], FAULTS, async scenario => {
    const done = (await restores(scenario, 'time')).filter(({ result }) => result.writes !== null);
    for (const { target, histories, result } of done) {
      expect(timesOf(result.writes!).filter(time => time > target.value)).toEqual([]);
      expect(histories.some(one => beginsWith(one.writesUpTo(Infinity), result.writes!))).toBe(
        true,
      );
    }
    return done.length > 0;
  });

  for (const fault of ['lost', 'outage', 'clock'] as const)
    invariant(
      `B3: by time lacks no stored write without a refusal or a warning (${fault})`,
      [fault],
      FAULTS,
      async scenario => {
        const all = await restores(scenario, 'time');
        for (const { target, histories, result } of all) {
          if (
            result.writes === null ||
            histories.some(one => beginsWith(result.writes, storedUpTo(one, target.value)))
          )
            continue;
          expect(result.warnings.join()).toMatch(/a clock was wrong/i);
        }
        return all.some(({ result }) => result.writes === null || result.warnings.length > 0);
      },
    );

  invariant('B4: that fits two histories is refused', ['fork'], FAULTS, async scenario => {
    const clone = scenario.histories.find(({ history }) => history !== undefined);
    if (clone === undefined) return false;
    const result = await scenario.restore({
      cluster: clone.cluster,
      by: 'position',
      value: clone.last.index,
      extra: 0,
    });
    expect(result).toMatchObject({ refusal: expect.stringContaining('is ambiguous') });
    return true;
  });

  invariant(
    'B5: is reached if nothing is wrong, also beside other clusters',
    [],
    ['neighbour', 'restore'],
    async scenario => {
      for (const { target, histories, result } of [
        ...(await restores(scenario, 'position')),
        ...(await restores(scenario, 'time')),
      ]) {
        const history = histories[0]!;
        const first = scenario.location.backups.find(({ cluster }) => cluster === history.cluster)!;
        const isStored =
          target.by === 'time'
            ? target.value >= first.time
            : target.value <= Math.max(...history.stored.values());
        // A cluster that was lost between a backup and the next upload has left a gap before that backup.
        const { end } = await scenario.location.log.pathAfter(first);
        if (!isStored || end.index < Math.max(...history.stored.values())) continue;
        const writes =
          target.by === 'time'
            ? storedUpTo(history, target.value)
            : history.writesUpTo(target.value);
        expect(result).toMatchObject({ writes });
      }
      return true;
    },
  );

  invariant(
    'B5: that is refused for a gap names a point that can be restored',
    ['lost'],
    ['outage', 'neighbour', 'clock'],
    async scenario => {
      const all = [
        ...(await restores(scenario, 'position')),
        ...(await restores(scenario, 'time')),
      ];
      const points = all.flatMap(({ result }) =>
        result.writes ? [] : (/can be reached is (\S+)/.exec(result.refusal)?.[1] ?? []),
      );
      for (const point of points)
        expect(await scenario.restore(parseTarget(point)!)).toMatchObject({
          writes: expect.any(Array),
        });
      return points.length > 0;
    },
  );
});

async function expectAllStoredWrites(scenario: Scenario): Promise<boolean> {
  const { result } = await scenario.startEmpty();
  if (result.writes === null) expect(result.refusal).not.toBe('none');
  else
    for (const { storedWrites } of scenario.own)
      expect(timesOf(result.writes)).toEqual(expect.arrayContaining(timesOf(storedWrites)));
  return result.writes !== null;
}

describe('Empty members', () => {
  for (const fault of ['lost', 'copy'] as const)
    invariant(
      `B6: get every stored write of their lineage, or wait (${fault})`,
      [fault],
      FAULTS,
      async scenario => !(await expectAllStoredWrites(scenario)),
    );

  invariant(
    'B7: get their newest cluster, whatever the dates and the neighbours',
    ['restore', 'clock', 'neighbour'],
    ['outage'],
    async scenario => {
      const { result } = await scenario.startEmpty();
      expect(result).toMatchObject({ writes: scenario.own.at(-1)!.storedWrites });
      return scenario.own.length > 1;
    },
  );

  invariant(
    'B8: wait while a contest or a fork is open',
    ['fork', 'copy'],
    ['clock', 'lost'],
    async scenario => {
      const isOpen = scenario.location.records.some(
        ({ token, contests }) => token === TOKEN && contests?.length,
      );
      if (isOpen)
        expect((await scenario.startEmpty()).choice).toMatchObject({
          why: expect.stringMatching(/contested|forked/),
        });
      return isOpen;
    },
  );

  invariant(
    "B9: follow the operator's choice once, and then restore what has followed it",
    [],
    FAULTS,
    async scenario => {
      const { id } = scenario.dice.pick(
        scenario.location.backups.filter(one => one.lineage!.token === TOKEN),
      );
      // An automatic restore of that file counts as the one time.
      if (scenario.own.some(({ lineage }) => lineage.predecessors[0]?.backup === id)) return false;
      const chosen = (await scenario.replace(id))!;
      expect(chosen.writesUpTo(Infinity)).toEqual(scenario.location.contents.get(id));
      chosen.append(1);
      await chosen.upload();
      expect((await scenario.startEmpty(id)).result).toMatchObject({ writes: chosen.storedWrites });
      return true;
    },
  );
});

describe('The retention', () => {
  invariant(
    'B10: keeps the newest backups, the log of each backup that stays, and the files of others',
    [],
    FAULTS,
    async scenario => {
      const { location } = scenario;
      const history = scenario.dice.pick(
        scenario.running.filter(one => one.lineage.token === TOKEN),
      );
      const ends = () =>
        Promise.all(
          location.backups.map(
            async one => `${one.id} ${(await location.log.pathAfter(one)).end.index}`,
          ),
        );
      const files = () => [...location.backups.map(({ id }) => id), ...location.files.keys()];
      const before = files();
      const endsBefore = await ends();
      await scenario.backUpAndPrune(history);
      const removed = before.filter(file => !files().includes(file));
      expect(endsBefore).toEqual(expect.arrayContaining((await ends()).slice(0, -1)));
      const newest = [...history.stored.keys()]
        .filter(file => file.startsWith('backup'))
        .slice(-KEEP);
      expect(removed.filter(file => newest.includes(file))).toEqual([]);
      // A predecessor's files may go only if this history has all its writes.
      const others = scenario.histories.filter(
        one => one.lineage.token !== TOKEN || !beginsWith(history.storedWrites, one.storedWrites),
      );
      expect(removed.filter(file => others.some(({ stored }) => stored.has(file)))).toEqual([]);
      await expectAllStoredWrites(scenario);
      return removed.some(file => file.includes('/'));
    },
  );

  invariant(
    'B11: removes nothing while a fork is open',
    ['fork'],
    ['clock', 'outage'],
    async scenario => {
      const { location, running } = scenario;
      const count = () => location.backups.length + location.files.size;
      const before = count();
      if (running.length === 1) return false;
      for (const history of running) await scenario.backUpAndPrune(history);
      expect(count()).toBe(before + running.length);
      return true;
    },
  );
});

test('each invariant of the page is cited in the file that it names, and has a test here', () => {
  const folder = 'src/library/node/backups';
  const rows = readFileSync(`${folder}/README.md`, 'utf8')
    .split('\n')
    .filter(line => /^\| B\d/.test(line));
  const tests = readFileSync(new URL(import.meta.url), 'utf8');
  expect(rows).toHaveLength(11);
  for (const row of rows) {
    const id = row.split('|')[1]!.trim();
    const links = [...row.matchAll(/`(#?\w+)` in \[.+?\]\((.+?)\)/g)];
    expect(links.length, id).toBeGreaterThan(0);
    for (const [, name, file] of links) {
      const source = readFileSync(`${folder}/${file}`, 'utf8');
      expect(source).toContain(`${name}(`);
      expect(source).toMatch(new RegExp(`(//|\\*) .*\\b${id}\\b`));
    }
    expect(tests).toMatch(new RegExp(`['"\`]${id}: `));
  }
});
