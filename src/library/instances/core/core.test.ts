// The rules of founding, step by step: cores that hear each other only when a scene says so.

import { expect, test } from 'vitest';
import { FORMATS_MIN, WIRE_VERSION } from '../../../core/engine/wire/message.ts';
import { AddressBook } from '../../../core/members/address-book.ts';
import { InstanceCore } from './core.ts';
import type { Effect, Facts } from './io.ts';
import { encodeStatus, NO_COPY, parseStatus } from './status.ts';

const SETTINGS = { zone: '', since: 0, version: 1, votersMax: 3, foundersMin: 3 };
const TIMES = { quietMs: 0, leaderWaitMs: 4000, silentMs: 5000, lostAfterMs: 30_000 };
const WALL = 1_800_000_000_000;

class Actor {
  readonly core: InstanceCore;
  readonly effects: Effect[] = [];
  facts: Facts = {
    now: 0,
    wall: WALL,
    membership: new AddressBook().newest,
    firstIndex: 0,
    hasLeader: false,
    copy: NO_COPY,
    followers: null,
  };

  constructor(address: string, list: string, name = '') {
    const id = address.charCodeAt(0);
    const random = () => id / 256 + this.facts.now / 1e9;
    this.core = new InstanceCore({ ...SETTINGS, ...TIMES, name, id, address, random });
    this.sees(list);
  }

  get card() {
    return this.core.status;
  }

  get founding() {
    return this.effects.find(effect => effect.kind === 'bootstrap')?.plan;
  }

  sees(list: string): void {
    this.core.step({ kind: 'listed', addresses: [...list] });
    this.pass(1);
  }

  hears(...others: Pick<Actor, 'card'>[]): void {
    for (const { card } of others) this.core.step({ kind: 'status', status: card });
    this.pass(1);
  }

  pass(ms: number, stepMs = 250): void {
    for (let left = ms; left > 0; left -= stepMs) {
      this.facts = { ...this.facts, now: this.facts.now + Math.min(left, stepMs) };
      this.core.step({ kind: 'tick', facts: this.facts });
      this.effects.push(...this.core.ready());
    }
  }
}

function actors(list: string, who = list) {
  return [...who].map(address => new Actor(address, list)) as [Actor, Actor, Actor, Actor];
}

/** Returns the addresses of those that have founded. */
function talk(all: readonly Actor[], rounds = 5): string {
  for (let i = 0; i < rounds; i++) for (const one of all) one.hears(...all);
  return all.flatMap(({ founding, card }) => (founding ? card.address : [])).join('');
}

/** `a` has proposed to found with the voters a, b and c. */
function proposed(list = 'abcd') {
  const all = actors(list);
  all[0].hears(...all);
  expect(all[0].card.proposes).toBe(true);
  return all;
}

test('the first on the list founds, with a log that begins at the time', () => {
  const all = actors('abcd');
  expect(talk(all)).toBe('a');
  expect(all[0].founding).toMatchObject({ index: WALL * 1000, voters: { size: 3 } });
});

test('the newest state founds, above all known tokens although its clock is behind', () => {
  const all = actors('abc');
  all[1].facts = { ...all[1].facts, copy: { index: 5, token: WALL * 2000 } };
  all[2].facts = { ...all[2].facts, copy: { index: 9, token: 9 } };
  for (const one of all) one.pass(1);
  expect(talk(all)).toBe('c');
  expect(all[2].founding!.index).toBeGreaterThan(WALL * 2000);
});

test.each([
  ['tooFew', 'ab', 'ab'],
  ['noAnswer', 'abcd', 'abc'],
  ['unlisted', 'bcd', 'a'],
])('nobody founds while the list is %s', (code, list, who) => {
  const all = actors(list, who);
  expect(talk(all)).toBe('');
  expect(all[0].core.wait?.code).toBe(code);
});

test('an instance that hears of a cluster bootstraps none, and joins once that is listed', () => {
  const [a, b, c] = actors('abc');
  const voterSets = [{ cluster: 7, halves: [[{ id: 1, birth: 1, address: 'z' }]] }];
  c.hears({ card: { ...new Actor('z', '').card, promisedCluster: 7, founded: 1, voterSets } });
  expect(talk([a, b, c])).toBe('');
  expect(c.core.wait).toEqual({ code: 'unlistedCluster', addresses: ['z'] });
  c.sees('abcz');
  expect(c.card.promisedCluster).toBe(7);
});

test('an instance joins a cluster that it lists under another name', () => {
  const a = new Actor('a', 'ay');
  const voterSets = [{ cluster: 7, halves: [[{ id: 1, birth: 1, address: 'z' }]] }];
  a.core.step({ kind: 'answered', address: 'y', problem: 'another address', advertised: 'z' });
  a.hears({ card: { ...new Actor('z', '').card, promisedCluster: 7, founded: 1, voterSets } });
  expect(a.card.promisedCluster).toBe(7);
});

test('two services behind one name found a cluster each', () => {
  const all = [...'abcdef'].map((address, i) => new Actor(address, 'abcdef', `service ${i % 2}`));
  expect(talk(all)).toBe('ab');
  expect([...all[1]!.founding!.voters.values()].map(({ address }) => address)).toEqual([...'bdf']);
});

test('the promises of a majority are not enough', () => {
  const [a, b, c, d] = proposed();
  expect(talk([a, b, c])).toBe('');
  expect(talk([a, d])).toBe('a');
});

test('a proposer does not wait for the promise of a voter that has restarted', () => {
  const [a, b] = proposed();
  const first = a.card.promisedCluster;
  a.hears({ card: { ...b.card, birth: 2, serial: b.card.serial + 1 } });
  expect(a.card.promisedCluster).not.toBe(first);
});

test('an instance with another list promises nothing', () => {
  const all = proposed();
  all[3].sees('abcde');
  expect(talk(all)).toBe('');
});

test('no promise times out while its voters are listed', () => {
  const [a, , , d] = proposed();
  d.hears(a);
  d.pass(100_000);
  d.sees('def');
  expect(talk([d, ...actors('def', 'ef')])).toBe('');
  expect(d.core.wait).toEqual({ code: 'voters', addresses: [...'abc'] });
});

test('voters count as dead once they were unlisted for long, which a pause does not prove', () => {
  const [a, , , d] = proposed();
  d.hears(a);
  d.sees('def');
  d.pass(100_000, 100_000);
  d.pass(20_000);
  expect(d.card.voterSets).toHaveLength(1);
  d.pass(10_000);
  expect(talk([d, ...actors('def', 'ef')])).toBe('d');
});

test('an empty list says nothing about the voters', () => {
  const [a, , , d] = proposed();
  d.hears(a);
  d.sees('');
  d.pass(100_000);
  expect(d.card.voterSets).toHaveLength(1);
});

test('a promise ends when its founder calls it off, and not by an older card', () => {
  const [a, b, c] = actors('abc');
  const older = a.card;
  a.hears(b, c);
  b.hears(a);
  b.hears({ card: older });
  expect(b.card.promisedCluster).toBe(a.card.promisedCluster);
  a.pass(4000);
  b.hears(a);
  expect(b.card).toMatchObject({ promisedCluster: 0, voterSets: [], birth: 1 });
});

test('a promise ends when most voters have refused for good, also those that were never asked', () => {
  const [a, b, c, d] = proposed();
  d.hears(a);
  d.pass(15_000);
  talk([b, d]);
  expect([b.card.birth, d.card.voterSets.length]).toEqual([2, 1]);
  b.hears(a);
  expect(b.card.promisedCluster).toBe(0);
  talk([c, d]);
  expect(d.card.voterSets).toEqual([]);
});

test('a member yields only to a cluster that has proved its leader', () => {
  const all = actors('abc');
  const [a] = all;
  talk(all);
  const { cluster, index, voters: members } = a.founding!;
  const config = { ...a.facts.membership.config, voters: [...members.keys()] };
  a.facts = {
    ...a.facts,
    firstIndex: index,
    hasLeader: true,
    membership: { ...a.facts.membership, cluster, members, config },
  };
  const voterSets = [{ cluster: 7, halves: [[{ id: 1, birth: 1, address: 'z' }]] }];
  const card = { ...new Actor('z', '').card, promisedCluster: 7, founded: index - 1, voterSets };
  a.sees('abcz');
  a.hears({ card });
  expect(a.effects).toContainEqual({ kind: 'alarm', rival: card, yields: true });
  expect(a.card.promisedCluster).toBe(cluster);
  a.hears({ card: { ...card, serial: 9, outlives: [cluster] } });
  expect(a.card).toMatchObject({ promisedCluster: 7, birth: 2 });
});

test('a card is read back, with fields of later releases, and broken ones are dropped', () => {
  const { card } = proposed()[0];
  const changed = (more: object) => parseStatus(encodeStatus({ ...card, ...more }));
  expect(changed({ later: 1 })).toMatchObject(card);
  const broken = [
    { voterSets: [] },
    { voterSets: [{}] },
    { id: -1 },
    { list: 'a' },
    { copy: null },
  ];
  expect([...broken.map(changed), ...['', 'null', '{'].map(parseStatus)].filter(Boolean)).toEqual(
    [],
  );
});

const asPrevious = ({ card }: Actor) => ({ card: { ...card, reads: FORMATS_MIN } });
const asHolding = ({ card }: Actor) => ({ card: { ...card, holdsUpgrade: true } });

test.each([
  ['of the previous release', FORMATS_MIN, asPrevious],
  ['that holds the upgrade', FORMATS_MIN, asHolding],
])('one instance %s makes a bootstrap use format %d', (_, formats, as) => {
  const [a, b, c] = actors('abc');
  for (let i = 0; i < 5; i++) for (const one of [a, b, c]) one.hears(a, b, as(c));
  expect(a.founding).toMatchObject({ formats, voters: { size: 3 } });
});

test('a state keeps its format while an instance holds the upgrade', () => {
  const [a, b, c] = actors('abc');
  a.facts = { ...a.facts, copy: { index: 9, token: 9 } };
  a.pass(1);
  for (let i = 0; i < 5; i++) for (const one of [a, b, c]) one.hears(a, b, asHolding(c));
  expect(a.founding?.formats).toBe(FORMATS_MIN);
});

test('a state of the newest format is bootstrapped in that format, without voters of the previous release', () => {
  const [a, b, c] = actors('abc');
  const { membership } = a.facts;
  a.facts = {
    ...a.facts,
    membership: { ...membership, formats: WIRE_VERSION },
    copy: { index: 9, token: 9 },
  };
  a.pass(1);
  a.facts = { ...a.facts, membership };
  for (let i = 0; i < 5; i++) for (const one of [a, b, c]) one.hears(a, b, asPrevious(c));
  expect(a.founding?.formats).toBe(WIRE_VERSION);
  expect([...a.founding!.voters.values()].map(({ address }) => address)).toEqual([...'ab']);
});

test('the leader of a cluster in format 5 reports an instance of the previous release once, and does not admit it', () => {
  const [a, b] = actors('ab');
  const { id, birth } = a.card;
  const { membership: blank } = a.facts;
  const members = new Map([[id, { address: 'a', birth }]]);
  const config = { ...blank.config, voters: [id] };
  const membership = { ...blank, index: 1, cluster: 7, formats: WIRE_VERSION, members, config };
  a.hears({
    card: {
      ...b.card,
      promisedCluster: 7,
      founded: 1,
      voterSets: [{ cluster: 7, halves: [[{ id, birth, address: 'a' }]] }],
    },
  });
  a.facts = { ...a.facts, membership, firstIndex: 1, hasLeader: true, followers: [] };
  const joining = { ...b.card, serial: 9, promisedCluster: 7 };
  const decisions = () => a.effects.filter(({ kind }) => kind === 'outdated' || kind === 'propose');
  a.hears({ card: { ...joining, reads: FORMATS_MIN } });
  a.pass(1000);
  expect(decisions()).toEqual([{ kind: 'outdated', address: 'b', formats: WIRE_VERSION }]);
  a.hears({ card: joining });
  expect(decisions().at(-1)?.kind).toBe('propose');
});

/** `b` as the leader of a running cluster. */
function leading({ card }: Actor, fields: object): Pick<Actor, 'card'> {
  const voterSets = [{ cluster: 7, halves: [[{ id: card.id, birth: 1, address: card.address }]] }];
  return { card: { ...card, serial: 99, promisedCluster: 7, voterSets, founded: 5, ...fields } };
}

test.each([
  [{ reads: FORMATS_MIN, formats: FORMATS_MIN }, 7],
  [{ reads: FORMATS_MIN, formats: FORMATS_MIN - 1 }, 0],
  [{ reads: FORMATS_MIN - 1 }, 0],
])('beside a cluster with %j, a new instance is promised to %i', (fields, promised) => {
  const [a, b, c] = actors('abc');
  // A guest has no replica, so its handshake does not show the format.
  const guest = leading(c, { voterSets: leading(b, {}).card.voterSets });
  for (let i = 0; i < 5; i++) a.hears(guest, leading(b, fields));
  expect([a.card.promisedCluster, a.founding]).toEqual([promised, undefined]);
  if (promised === 0) expect(a.core.wait).toEqual({ code: 'oldCluster', addresses: ['b'] });
});

test('an old instance without a cluster keeps nobody from joining a new one', () => {
  const [a, b, c] = actors('abc');
  a.hears({ card: { ...c.card, reads: FORMATS_MIN - 1 } }, leading(b, { formats: WIRE_VERSION }));
  expect(a.card.promisedCluster).toBe(7);
});
