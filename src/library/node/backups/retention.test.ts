import { expect, test } from 'vitest';
import { forkRecordOf, historyOf } from '../../../core/members/histories.ts';
import { type LineageRecord, lists } from '../../../core/members/lineage.ts';
import { chooseBackup } from '../../../core/members/start/choose-backup.ts';
import type { CatalogBackup } from './catalog.ts';
import {
  expiredBackups,
  expiredRecords,
  hasOpenFork,
  inheriting,
  lengthOfPeriods,
  type RetentionFacts,
  replacedClusters,
} from './retention.ts';

const DAY = 86_400_000;
const KEEP = 3;
const VOTERS = [{ id: 1, name: 'a', address: 'a:1' }];

/** A location that one node with a daily schedule fills. Times are in days. */
class Location {
  backups: CatalogBackup[] = [];
  records: LineageRecord[] = [];
  lineage: LineageRecord = {
    version: 1,
    token: 1,
    cluster: 1,
    index: 0,
    voters: VOTERS,
    predecessors: [],
    isRehearsal: false,
  };
  ignored: number[] = [];
  #position = 0;

  get facts(): RetentionFacts {
    const { lineage, ignored, backups, records } = this;
    return { own: { cluster: lineage.cluster }, lineage, ignored, backups, records };
  }

  /** Each backup as its cluster and day. */
  get ids(): string {
    return this.backups.map(({ id }) => id).join(' ');
  }

  add(day: number, more: Partial<CatalogBackup> = {}): void {
    const { lineage } = this;
    const { cluster } = lineage;
    const position = ++this.#position;
    const made = { id: `${cluster}:${day}`, time: day * DAY, keepMs: KEEP * DAY };
    this.backups.push({ ...made, cluster, position, lineage, ...more });
  }

  timed(...days: number[]): this {
    for (const day of days) {
      this.add(day, { isTimed: true });
      const window = { keep: KEEP, keepMs: KEEP * DAY, now: day * DAY };
      const expired = expiredBackups(this.facts, replacedClusters(this.facts), window);
      this.backups = this.backups.filter(one => !expired.includes(one));
      const records = expiredRecords(this.facts, replacedClusters(this.facts));
      this.records = this.records
        .filter(one => !records.includes(one))
        .map(one => (one.cluster === this.lineage.cluster ? inheriting(one, records) : one));
    }
    return this;
  }

  /** Restores the next cluster as empty members would, which must not have to wait. */
  deploy(more: Partial<LineageRecord> = {}): this {
    const choice = chooseBackup(this, { token: 1, members: VOTERS });
    if (choice.kind !== 'chosen') throw new Error(`the members wait: ${JSON.stringify(choice)}`);
    const { predecessors } = choice;
    this.lineage = { ...this.lineage, cluster: this.lineage.cluster + 1, predecessors };
    this.records.push({ ...this.lineage, isAutomatic: true, ...more });
    return this;
  }
}

test('backups by hand push out no timed one, and expire by age', () => {
  const location = new Location().timed(1, 2);
  for (const day of [2.1, 2.2, 2.3]) location.add(day);
  expect(location.timed(3).ids).toBe('1:1 1:2 1:2.1 1:2.2 1:2.3 1:3');
  expect(location.timed(4, 5).ids).toBe('1:2.1 1:2.2 1:2.3 1:3 1:4 1:5');
  expect(location.timed(6).ids).toBe('1:4 1:5 1:6');
});

test('a long outage does not cost the newest backups', () => {
  const location = new Location().timed(1, 2, 3).deploy();
  expect(location.timed(50).ids).toBe('1:2 1:3 2:50');
});

test('daily deploys leave a bounded location, in which each old cluster stays replaced', () => {
  const location = new Location().timed(1);
  for (let day = 2; day <= 80; day++) location.deploy().timed(day);
  expect(location.ids).toBe('78:78 79:79 80:80');
  expect(location.records).toHaveLength(3);
  for (let cluster = 1; cluster < 80; cluster++)
    expect(location.records.some(record => lists(record, cluster))).toBe(true);
});

test.each([1, 40])(
  'the backups of %i clusters of 0.9 stay, and never make empty members wait',
  count => {
    const location = new Location();
    for (let i = 0; i < count; i++) {
      location.add(0, { keepMs: undefined as never });
      location.deploy();
    }
    for (let day = 1; day < 400; day += 4) location.timed(day, day + 1, day + 2, day + 3).deploy();
    expect(location.backups.filter(({ time }) => time === 0)).toHaveLength(count);
    expect(location.backups.length).toBeLessThan(count + KEEP + 4);
  },
);

const KEEPS_PREDECESSOR: Record<string, (location: Location) => unknown> = {
  'it has contested': location => {
    location.records[0] = { ...location.records[0]!, contests: [3] };
  },
  'it has made a later backup': location => {
    location.backups.push({ ...location.backups.at(-1)!, position: 99 });
  },
  'it has forked': ({ records }) => records.push(forkRecordOf(records[0]!, 77, [], 0)),
  'it is ignored': location => location.ignored.push(2),
  'an operator has chosen the restore': location => {
    location.records[1] = { ...location.records[1]!, isAutomatic: false };
  },
  'it runs at other addresses': location => {
    location.lineage = { ...location.lineage, voters: [{ id: 1, name: 'a', address: 'b:1' }] };
  },
};

test.each(Object.keys(KEEPS_PREDECESSOR))(
  'a predecessor keeps its backups and earlier ones if %s',
  name => {
    const location = new Location().timed(1).deploy().timed(2).deploy();
    KEEPS_PREDECESSOR[name]!(location);
    expect(location.timed(10, 11, 12, 13).ids).toMatch(/^1:1 (2:2 )+3:11 3:12 3:13$/);
  },
);

test("a copy with a shorter schedule deletes nothing within the original's window", () => {
  const location = new Location();
  location.add(1, { isTimed: true, keepMs: 30 * DAY });
  expect(location.deploy().timed(10, 11, 12, 13).ids).toContain('1:1');
  for (let day = 14; day < 31; day++) expect(location.timed(day).ids).toContain('1:1 ');
  expect(location.timed(31).ids).not.toContain('1:1');
});

test('a `restoreFrom` that stays in the settings does not act again after many deploys', () => {
  const location = new Location().timed(1).deploy({ isAutomatic: false }).timed(2);
  for (let day = 3; day < 60; day++) location.deploy().timed(day);
  const choice = chooseBackup(location, { token: 1, members: VOTERS, restoreFrom: '1:1' });
  expect(choice).toMatchObject({ kind: 'chosen', id: '59:59' });
});

test('a fork is open while a record or a backup shows a history that is not ignored', () => {
  const location = new Location().timed(1);
  expect(hasOpenFork(location.facts)).toBe(false);
  location.records.push(forkRecordOf(location.lineage, 77, [historyOf({ cluster: 1 })], 0));
  expect(hasOpenFork(location.facts)).toBe(true);
  location.add(2, { history: 77 });
  expect(hasOpenFork({ ...location.facts, records: [] })).toBe(true);
  expect(hasOpenFork({ ...location.facts, ignored: [77] })).toBe(false);
  expect(hasOpenFork({ ...location.facts, ignored: [77], own: { cluster: 1, history: 77 } })).toBe(
    true,
  );
});

test('the length of the periods does not depend on the time within one', () => {
  const daily = (time: number) => (Math.floor(time / DAY) + 1) * DAY;
  expect([0.1, 0.9].map(day => lengthOfPeriods(8, daily, day * DAY))).toEqual([8 * DAY, 8 * DAY]);
  expect(lengthOfPeriods(5000, time => time + 1000, 7)).toBe(5_000_000);
  expect(lengthOfPeriods(2, () => Number.POSITIVE_INFINITY, 7)).toBe(Number.MAX_SAFE_INTEGER);
});

test('a backdated backup pushes out no other, and stays as long as the backup before it', () => {
  const location = new Location().timed(11, 12, 13);
  location.add(3, { isTimed: true });
  location.add(4);
  expect(location.timed(14, 15).ids).toBe('1:13 1:3 1:4 1:14 1:15');
  expect(location.timed(16).ids).toBe('1:14 1:15 1:16');
});

test("a backdated backup expires although its predecessor's backups stay", () => {
  const location = new Location().timed(11).deploy({ isAutomatic: false });
  location.add(3);
  expect(location.timed(12, 13, 14).ids).toBe('1:11 2:3 2:12 2:13 2:14');
  expect(location.timed(15).ids).toBe('1:11 2:13 2:14 2:15');
});

test('a clock that is ahead does not age the backups by hand, or those of a predecessor', () => {
  const location = new Location().timed(1).deploy();
  for (const day of [1.1, 1.2, 1.3, 1.4]) location.add(day);
  expect(location.timed(90).ids).toBe('1:1 2:1.1 2:1.2 2:1.3 2:1.4 2:90');
  expect(location.timed(2, 3, 4, 5).ids).toBe('2:3 2:4 2:5');
});
