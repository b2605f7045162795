// Keeps the sandbox's runs for this tab, so that they outlast a reload and another lesson. The address names only one.

import type { KeptRun, Shown } from '../engine/player.ts';
import type { Place } from '../engine/studio.ts';
import { recall, remember } from './memory.ts';

export const SANDBOX = 'sandbox';

interface Kept {
  readonly branches: readonly KeptRun[];
  readonly branch: number;
}

/** The storage may be forbidden or full. */
let kept: Kept | null = null;

export function keepRuns({ branches, branch }: Shown): void {
  kept = { branches, branch };
  remember(SANDBOX, JSON.stringify(kept), 'sessionStorage');
}

function keptRuns(): Kept {
  try {
    const stored: Kept = kept ?? JSON.parse(recall(SANDBOX, 'sessionStorage') ?? '');
    if (Array.isArray(stored.branches)) return stored;
  } catch {}
  return { branches: [], branch: 0 };
}

export function withKeptRuns(place: Place): Place {
  return place.lesson === SANDBOX ? { ...place, kept: keptRuns().branches } : place;
}

/** The beginning of a lesson, or the step at which the sandbox was left. */
export function placeToResume(lesson: string): Place {
  const { branches, branch } = keptRuns();
  const last = lesson === SANDBOX ? branches[branch] : undefined;
  return { lesson, step: last?.step ?? 0, settings: last?.settings, acts: last?.acts };
}
