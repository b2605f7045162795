import { expect, test } from 'vitest';
import { type Fault, isNeeded, standingOf } from './standing.ts';

const config = { voters: [1, 2, 3], outgoing: [] };

test.each<[Fault, number[], number[], string]>([
  ['none', [], [], 'serves gives none'],
  ['stateDiffers', [2, 3], [], 'serves none'],
  ['stateDiffers', [], [], 'serves gives none'],
  ['awaitsRepair', [2], [], 'fetch'],
  ['awaitsRepair', [3], [], 'serves none'],
  ['resultDiffers', [2, 3], [], 'stop'],
  ['resultDiffers', [2, 4], [], 'none'],
  ['resultDiffers', [], [2, 3], 'none'],
  ['cannotApply', [2, 3], [], 'stop'],
  ['cannotApply', [], [2, 3], 'stop'],
  ['cannotApply', [], [3], 'none'],
  ['cannotApply', [2], [3], 'fetch'],
  ['outdated', [2], [3], 'none'],
])('%s under leader 2, with %j intact and %j stalled: %s', (fault, intact, stalled, expected) => {
  const { serves, givesCopies, action } = standingOf({
    id: 1,
    leader: 2,
    config,
    fault,
    intact,
    stalled,
  });
  expect([serves && 'serves', givesCopies && 'gives', action].filter(Boolean).join(' ')).toBe(
    expected,
  );
});

test('a joint configuration needs both majorities', () => {
  const facts = { id: 1, leader: 2, fault: 'resultDiffers', intact: [2, 3], stalled: [] } as const;
  expect(standingOf({ ...facts, config: { ...config, outgoing: [1, 2] } }).action).toBe('none');
});

test('a node that was needed gets its copy, although a faster one has restored the majority', () => {
  const facts = { id: 1, leader: 2, config, wasNeeded: true, intact: [2, 3], stalled: [] };
  expect(standingOf({ ...facts, fault: 'cannotApply' }).action).toBe('fetch');
  expect(standingOf({ ...facts, fault: 'outdated' }).action).toBe('stop');
});

test.each<[number[], number[], number[], boolean]>([
  [[1, 2, 3], [], [], false],
  [[1, 2, 3], [], [3], true],
  [[1, 2, 3, 4, 5], [], [3], false],
  [[1, 2, 3, 4, 5], [], [3, 4], true],
  [[1, 2, 3, 4, 5], [1, 2, 3], [3], true],
])(
  'of %j and %j with %j stalled too, node 1 is needed: %s',
  (voters, outgoing, stalled, needed) => {
    const facts = { id: 1, leader: 2, fault: 'cannotApply', intact: [], stalled } as const;
    expect(isNeeded({ ...facts, config: { voters, outgoing } })).toBe(needed);
  },
);
