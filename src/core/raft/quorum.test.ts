import assert from 'node:assert/strict';
import { describe, test } from 'vitest';
import { quorumValue, voteResult } from './quorum.ts';
import type { Configuration, NodeId } from './types.ts';

const NODES = [1, 2, 3, 4, 5];

function subsets(ids: readonly NodeId[]): NodeId[][] {
  const all: NodeId[][] = [[]];
  for (const id of ids) all.push(...all.map(subset => [...subset, id]));
  return all;
}

function configs(): Configuration[] {
  const halves = subsets(NODES).filter(s => s.length > 0);
  return halves.flatMap(voters =>
    subsets(NODES).map(outgoing => ({ voters, outgoing, learners: [], learnersNext: [] })),
  );
}

/** Every number of five digits in this base. */
function numbers(base: number): number[][] {
  return Array.from({ length: base ** NODES.length }, (_, code) =>
    NODES.map((__, i) => Math.floor(code / base ** i) % base),
  );
}

/** Every way in which five values can be greater, less or equal: 541. Nothing else matters to a quorum. */
function orders(): number[][] {
  return numbers(NODES.length).filter(order => new Set(order).size === Math.max(...order) + 1);
}

/** As dumb as can be: try every value, count who reached it, ask for more than half of each half. */
function slowQuorumValue(config: Configuration, values: ReadonlyMap<NodeId, number>): number {
  let best = 0;
  for (const value of values.values()) {
    const halves = [config.voters, config.outgoing].filter(h => h.length > 0);
    const agreed = halves.every(
      half => half.filter(id => values.get(id)! >= value).length * 2 > half.length,
    );
    if (agreed && value > best) best = value;
  }
  return best;
}

function slowVote(config: Configuration, votes: ReadonlyMap<NodeId, boolean>): string {
  const halves = [config.voters, config.outgoing].filter(h => h.length > 0);
  const can = (half: readonly NodeId[], counts: (vote: boolean | undefined) => boolean) =>
    half.filter(id => counts(votes.get(id))).length * 2 > half.length;
  if (halves.every(half => can(half, vote => vote === true))) return 'won';
  return halves.every(half => can(half, vote => vote !== false)) ? 'pending' : 'lost';
}

describe('Quorums', () => {
  test('of every order of values in every configuration up to five nodes agree with a count by hand', () => {
    const all = configs();
    let count = 0;
    for (const order of orders()) {
      const values = new Map(NODES.map((id, i) => [id, order[i]! + 1]));
      for (const config of all) {
        const fast = quorumValue(config, id => values.get(id)!);
        const agrees = fast === slowQuorumValue(config, values);
        if (!agrees) assert.fail(`${JSON.stringify({ config, order })}: ${fast}`);
        count += 1;
      }
    }
    assert.equal(count, 541 * 31 * 32);
  });

  test('of every vote in every configuration up to five nodes agree with a count by hand', () => {
    const all = configs();
    let count = 0;
    for (const digits of numbers(3)) {
      const cast = NODES.flatMap((id, i) =>
        digits[i] === 0 ? [] : [[id, digits[i] === 2] as const],
      );
      const votes = new Map(cast);
      for (const config of all) {
        const fast = voteResult(config, votes);
        const agrees = fast === slowVote(config, votes);
        if (!agrees) assert.fail(`${JSON.stringify({ config, digits })}: ${fast}`);
        count += 1;
      }
    }
    assert.equal(count, 243 * 31 * 32);
  });

  test('of two configurations that differ in one voter always overlap', () => {
    const isQuorum = (half: NodeId[], set: NodeId[]) =>
      half.filter(id => set.includes(id)).length * 2 > half.length;
    const all = subsets(NODES).filter(s => s.length > 0);
    for (const a of all) {
      const neighbours = all.filter(b => {
        const common = a.filter(id => b.includes(id)).length;
        return a.length + b.length - 2 * common === 1;
      });
      for (const b of neighbours) {
        const qa = subsets(a).filter(s => isQuorum(a, s));
        const qb = subsets(b).filter(s => isQuorum(b, s));
        assert.ok(qa.every(x => qb.every(y => x.some(id => y.includes(id)))));
      }
    }
  });
});
