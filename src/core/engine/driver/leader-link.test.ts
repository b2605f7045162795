import { expect, test } from 'vitest';
import type { PeerLink, PeerState } from '../wire/transport.ts';
import { leaderProblem, leaderUnreachableError } from './leader-link.ts';

const link = (id: number, state: PeerState, problem: string | null) =>
  ({ id, address: `h:${id}`, state, problem }) as PeerLink;

test('a node without a leader names those it does not reach, and why', () => {
  const links = [
    link(2, 'connecting', 'it has another secret'),
    link(3, 'refused', 'it belongs to cluster 7, this node to cluster 8'),
    link(4, 'connected', null),
  ];
  const { code, message } = leaderUnreachableError(1, 0, links)!;
  expect(code).toBe('NO_LEADER');
  expect(message).toContain('node 2 (it has another secret)');
  expect(message).toContain('node 3 (it belongs to cluster 7, this node to cluster 8)');
  expect(message).not.toContain('node 4');
  expect(leaderProblem(1, 0, links)).toContain('node 2 (it has another secret)');
});

test('a node that reaches the others says only that none of them leads', () => {
  expect(leaderProblem(1, 0, [link(2, 'connected', null)])).toBe('no leader is known');
});
