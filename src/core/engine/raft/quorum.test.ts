import assert from 'node:assert/strict';
import { describe, test } from 'vitest';
import { IS_PROOF } from '../../../../test/support/proof.ts';
import { quorumValue, voteResult } from './quorum.ts';
import type { Configuration, NodeId } from './types.ts';

const NODES = IS_PROOF ? [1, 2, 3, 4, 5] : [1, 2, 3, 4];
const CONFIGS = (2 ** NODES.length - 1) * 2 ** NODES.length;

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

/** Every number in this base with a digit for each node. */
function numbers(base: number): number[][] {
  return Array.from({ length: base ** NODES.length }, (_, code) =>
    NODES.map((__, i) => Math.floor(code / base ** i) % base),
  );
}

/** Every way in which the nodes' values can be greater, less or equal. Nothing else matters to a quorum. */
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
  test('of every order of values in every configuration agree with a count by hand', () => {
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
    assert.equal(count, (IS_PROOF ? 541 : 75) * CONFIGS);
  });

  test('of every vote in every configuration agree with a count by hand', () => {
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
    assert.equal(count, 3 ** NODES.length * CONFIGS);
  });
});
