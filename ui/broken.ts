// The planted bugs that the page offers: a core for each is built from the production source with the
// edits of test/verify/mutants. Each has a lesson or a seed with which the search for harm begins, and the kinds
// of trouble that bring it out.

import type { Rule } from '../src/core/engine/raft/trace.ts';
import type { Hint } from './engine/hunt.ts';

export const BROKEN_RULES = {
  votes: {
    'vote-twice': { lesson: 'sandbox' },
    'vote-any-log': { lesson: 'up-to-date' },
    'vote-by-length': {
      first: 251,
      servers: 3,
      noop: false,
      does: ['puts', 'put', 'timeout', 'split'],
    },
    'half-is-a-quorum': { first: 17, servers: 4 },
    'old-vote-replies': { first: 392 },
    'vote-kept-over-terms': { lesson: 'returns' },
    'term-not-adopted': { lesson: 'up-to-date' },
    'no-random-timeout': { lesson: 'break' },
    'election-timer-never-fires': { lesson: 'election' },
    'prevote-raises-term': { first: 73, preVote: true },
  },
  log: {
    'no-consistency-check': { lesson: 'back-up' },
    'heartbeat-not-checked': { lesson: 'back-up' },
    'truncate-always': { first: 399 },
    'conflict-kept': { lesson: 'figure-7' },
    'ack-whole-log': { lesson: 'figure-7' },
    'match-from-next': { lesson: 'restart' },
    'next-never-backs-up': { lesson: 'append' },
    'nack-of-own-end': { lesson: 'append' },
    'old-term-append': {
      first: 540,
      does: ['put', 'puts', 'drop', 'delay', 'repeat', 'timeout'],
    },
  },
  commit: {
    'commit-old-terms': {
      lesson: 'figure-8',
      noop: false,
      does: ['put', 'timeout', 'split', 'heal', 'reboot'],
    },
    'commit-leader-index': { first: 139, noop: false, does: ['put', 'timeout', 'split', 'heal'] },
    'apply-twice': { lesson: 'up-to-date' },
    'no-noop': { first: 94 },
  },
  disk: {
    'vote-not-in-record': { first: 306, servers: 3, does: ['timeout', 'timeouts', 'reboot'] },
    'hard-state-not-written': { lesson: 'election' },
    'vote-before-durable': {
      first: 84,
      servers: 3,
      diskMs: 30,
      does: ['timeout', 'timeouts', 'reboot'],
    },
    'own-vote-before-durable': {
      first: 84,
      servers: 3,
      diskMs: 30,
      does: ['timeout', 'timeouts', 'reboot'],
    },
    'ack-before-durable': {
      lesson: 'restart',
      servers: 3,
      diskMs: 30,
      does: ['put', 'reboot', 'timeout'],
    },
    'heartbeat-acks-unstable': {
      first: 196,
      servers: 3,
      diskMs: 60,
      does: ['put', 'reboot', 'timeout'],
    },
    'loss-unnoticed': { first: 93, does: ['put', 'lose', 'timeout', 'split', 'heal'] },
    'match-not-sent': { first: 4, does: ['put', 'lose', 'timeout', 'split', 'heal'] },
    'next-sent-as-match': { lesson: 'back-up', does: ['put', 'puts', 'drop', 'delay'] },
  },
  reads: {
    'read-before-term-commit': {
      first: 1486,
      does: ['put', 'get', 'timeout', 'split', 'heal'],
    },
    'read-without-quorum': {
      lesson: 'stale-read',
      does: ['put', 'get', 'timeout', 'split', 'heal'],
    },
  },
  members: {
    'learners-counted': { lesson: 'learners-counted' },
    'joint-by-one-half': { lesson: 'joint-by-one-half' },
    'change-before-term-commit': { lesson: 'change-before-term-commit' },
    'two-changes-at-once': {
      first: 157,
      preVote: true,
      checkQuorum: true,
      does: ['members', 'put', 'split', 'heal', 'timeout'],
    },
  },
} as const satisfies Readonly<Record<string, Readonly<Record<string, Hint>>>>;

export type BrokenGroup = keyof typeof BROKEN_RULES;
type RulesOf<G> = G extends BrokenGroup ? keyof (typeof BROKEN_RULES)[G] : never;
export type BrokenRule = RulesOf<BrokenGroup>;

/** The five properties of Figure 3, each with a rule whose first harmful run breaks it. */
export const BREAKS_PROPERTY = [
  { property: 'Election Safety', section: '§5.2', rule: 'vote-twice' },
  { property: 'Leader Append-Only', section: '§5.3', rule: 'old-term-append' },
  { property: 'Log Matching', section: '§5.3', rule: 'no-consistency-check' },
  { property: 'Leader Completeness', section: '§5.4', rule: 'vote-any-log' },
  { property: 'State Machine Safety', section: '§5.4.3', rule: 'commit-leader-index' },
] as const;

/** Where to look for the harm that a core without this rule does. */
export function hintOf(broken: string): Hint {
  const hints: Readonly<Record<string, Hint>> = Object.assign({}, ...Object.values(BROKEN_RULES));
  return hints[broken] ?? {};
}

/** In place of what stands from `from` up to `to`. */
export interface Piece {
  readonly from: number;
  readonly to: number;
  readonly text: string;
}

/** The source of the core, and what each planted bug changes in it. */
export interface BrokenCores {
  readonly core: string;
  readonly pieces: Readonly<Record<string, Piece>>;
}

/** The rules that a core with this bug still cites, and no longer obeys. */
export const DISOBEYED: Readonly<Partial<Record<BrokenRule, readonly Rule[]>>> = {
  'vote-twice': ['RV2'],
  'vote-any-log': ['RV2'],
  'vote-by-length': ['RV2'],
  'half-is-a-quorum': ['Cand2', 'Lead4'],
  'old-vote-replies': ['Cand2'],
  'term-not-adopted': ['All2'],
  'prevote-raises-term': ['§9.6'],
  'truncate-always': ['AE3'],
  'conflict-kept': ['AE3'],
  'next-never-backs-up': ['Lead3'],
  'commit-old-terms': ['Lead4'],
  'commit-leader-index': ['AE5'],
};
