// The role that a value such as `L`, `StateLeader` or `Role.FOLLOWER` names.

import type { RoleName } from '../../../src/core/engine/raft/report.ts';

/** Whole words, so that `learner`, `loading` and `not_leader` do not lead. */
const ROLES: readonly (readonly [RegExp, RoleName | 'down'])[] = [
  [/^(d|x|k|down|dead|kill\w*|crash\w*)$/i, 'down'],
  [/^(l|lead|leader|leading)$/i, 'leader'],
  [/^(c|cand|(pre[-_]?)?candidate)$/i, 'candidate'],
  [/^(f|s|follow\w*|learner)$/i, 'follower'],
];
/** The name of an enum, or its prefix in a constant. */
const TYPE = /^\W*(?:[a-z]*(?:state|role)(?:::|[._])?)?/i;

export function roleOf(text: string): RoleName | 'down' | null {
  const word = text.replace(TYPE, '').replace(/\W+$/, '');
  return ROLES.find(([form]) => form.test(word))?.[1] ?? null;
}
