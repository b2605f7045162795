// The input `gone`: an election without a timeout, which a false hint or a lease prevents.

import { expect, test } from 'vitest';
import { Prng } from '../../../src/verify/sim/time/prng.ts';
import { type ClusterOptions, CoreCluster } from '../../support/core-cluster.ts';
import { seedRange } from '../../support/proof.ts';
import { seedsIn } from '../../support/storm-seeds.ts';

const GONE = { kind: 'gone', peer: 1 } as const;

function ledByOne(size: number, options: ClusterOptions = {}) {
  const ids = Array.from({ length: size }, (_, i) => i + 1);
  const c = new CoreCluster(ids, options);
  c.run(10);
  expect(c.report(1).role).toBe('leader');
  const followers = ids.slice(1);
  const successors = () => followers.filter(id => c.report(id).role === 'leader');
  return { c, followers, successors };
}

test.each([3, 4, 5, 7])(
  '%i nodes elect in one term and without a tick, in any order and with any logs',
  size => {
    for (const seed of seedsIn(seedRange({ ci: '0-11', proof: '0-59' }))) {
      const random = new Prng(seed);
      const { c, followers, successors } = ledByOne(size);
      for (const command of ['a', 'b']) {
        for (const id of followers) if (random.chance(0.3)) c.cut(1, id);
        c.propose(1, command);
        c.deliverAll();
      }
      c.crash(1);
      const unaware = random.shuffle(followers);
      while (unaware.length + c.messages.length > 0) {
        const at = random.below(unaware.length + c.messages.length);
        if (at < c.messages.length) c.deliver(c.messages.splice(at, 1)[0]!);
        else c.step(unaware.pop()!, GONE);
      }
      expect(
        successors().map(id => c.report(id).currentTerm),
        `seed ${seed}`,
      ).toEqual([2]);
    }
  },
);

test('a second voter that is down costs a heartbeat interval', () => {
  const { c, followers, successors } = ledByOne(5);
  for (const id of [1, 5]) c.crash(id);
  for (const id of followers) c.step(id, GONE);
  c.run(2);
  expect(successors()).toEqual([4]);
});

test('a voter that must not lead is asked again after its own hint', () => {
  const { c, successors } = ledByOne(3);
  c.step(3, { kind: 'quarantine', isQuarantined: true });
  c.crash(1);
  c.step(2, GONE);
  c.deliverAll();
  c.step(3, GONE);
  c.run(1);
  expect(successors()).toEqual([2]);
});

test('a false hint at a minority deposes nobody', () => {
  const { c } = ledByOne(5);
  for (const id of [4, 5]) {
    c.cut(1, id);
    c.step(id, GONE);
  }
  c.run(30);
  c.heal();
  c.run(1);
  expect(c.report(5)).toMatchObject({ leader: 1, currentTerm: 1 });
});

test.each<[string, ClusterOptions, number]>([
  ['about a follower', {}, 3],
  ['without preVote', { preVote: false }, 1],
  ['with lease reads', { leaseReads: true }, 1],
])('a hint %s is ignored', (_, options, peer) => {
  const { c } = ledByOne(3, options);
  c.step(2, { kind: 'gone', peer });
  expect([c.report(2).leader, c.messages]).toEqual([1, []]);
});

test.each([true, false])(
  'a hint is ignored during a rollout in which the leader has leaseReads %s',
  leaseReads => {
    const options = { leaseReads };
    const { c, followers } = ledByOne(3, options);
    options.leaseReads = !leaseReads;
    for (const id of followers) c.restart(id);
    c.run(1);
    for (const id of followers) c.step(id, GONE);
    expect([c.report(2).leader, c.messages]).toEqual([1, []]);
  },
);
