// Steps in which the core does something else than Figure 2 of the paper says, although it cites a rule of that figure.

import type { Step } from './frame.ts';

/** A candidate gives up because it can no longer win. In the paper it stays a candidate until its timer runs out. */
export function concedes({ was, now, rules }: Step): boolean {
  if (was === null || now === null || was.term !== now.term) return false;
  const hasSteppedDown = was.role !== 'follower' && now.role === 'follower';
  return hasSteppedDown && rules.some(({ rule }) => rule === 'Cand4');
}
