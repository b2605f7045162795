// Finds a minimal set of operations that contradict each other. Simply deleting operations would not work: a read of 5
// becomes illegal as soon as the write of 5 is deleted. So operations are relaxed instead: a relaxed operation has an
// unknown outcome, and may take effect at any time after its call, or never. The operations that stay illegal with all
// others relaxed are the contradiction.

import type { Operation } from '../history.ts';
import type { Model } from '../models.ts';
import { type Configuration, findFrontier } from './frontier.ts';
import { searchOrder } from './wgl-search.ts';

export interface MinimizeOptions {
  /** The step budget of each of the many small searches. A search that runs out counts as legal. */
  readonly stepsMax?: number | undefined;
  /** The number of returns before the failure that are considered. */
  readonly windowReturns?: number | undefined;
  readonly configurationsMax?: number | undefined;
}

export interface Culprits<S> {
  /** Positions in the input, by call time. */
  readonly operations: number[];
  /** The possible states at the start of the window; empty if the window starts with the history. */
  readonly statesBefore: S[];
  /** The positions of all operations that were considered, which are shown around the culprits. */
  readonly window: number[];
  /** False if the history was too wide to be reduced; `operations` is then the whole window. */
  readonly minimal: boolean;
}

/**
 * Reduces a history to a few operations that show its violation. The input is one part of a history that the search found
 * illegal.
 */
export function minimize<S, In, Out>(
  operations: readonly Operation<In, Out>[],
  model: Model<S, In, Out>,
  options: MinimizeOptions = {},
): Culprits<S> {
  const frontier = findFrontier(
    operations,
    model,
    options.windowReturns ?? 24,
    options.configurationsMax ?? 20_000,
  );
  if (frontier === undefined) {
    const all = operations.map((_, i) => i);
    return { operations: all, statesBefore: [], window: all, minimal: false };
  }
  const window = [...frontier.window].sort(
    (a, b) => operations[a]!.callTime - operations[b]!.callTime || a - b,
  );
  const stepsMax = options.stepsMax ?? 200_000;
  const contradicts = (kept: ReadonlySet<number>) =>
    frontier.before.every(c => isIllegal(operations, model, window, kept, c, stepsMax));
  // Operations that had not returned when the last configuration was eliminated constrain nothing.
  const end = operations[frontier.stuckAt]!.returnTime;
  const constraining = window.filter(
    i => operations[i]!.outcome === 'ok' && operations[i]!.returnTime <= end,
  );
  const minimal = contradicts(new Set(constraining));
  const kept = minimal ? reduce(constraining, contradicts) : constraining;
  const fromStart = frontier.before.every(
    c => c.placed.length === 0 && model.stateKey(c.state) === model.stateKey(model.init()),
  );
  return {
    operations: kept,
    statesBefore: fromStart ? [] : distinctStates(frontier.before, model),
    window,
    minimal,
  };
}

/**
 * Delta debugging: drops ever smaller pieces while the rest still contradicts itself. The result
 * contradicts itself and no longer does without any one of its members.
 */
export function reduce(
  all: readonly number[],
  contradicts: (kept: ReadonlySet<number>) => boolean,
): number[] {
  let kept = [...all];
  let size = Math.ceil(kept.length / 2);
  while (size >= 1) {
    let dropped = false;
    for (let from = 0; from < kept.length;) {
      const rest = [...kept.slice(0, from), ...kept.slice(from + size)];
      if (contradicts(new Set(rest))) {
        kept = rest;
        dropped = true;
      } else {
        from += size;
      }
    }
    if (size === 1 && !dropped) break;
    if (size > 1) size = Math.ceil(size / 2);
  }
  return kept;
}

function isIllegal<S, In, Out>(
  operations: readonly Operation<In, Out>[],
  model: Model<S, In, Out>,
  window: readonly number[],
  kept: ReadonlySet<number>,
  configuration: Configuration<S>,
  stepsMax: number,
): boolean {
  const rest: Operation<In, Out>[] = [];
  for (const i of window) {
    if (configuration.placed.includes(i)) continue;
    const op = operations[i]!;
    if (kept.has(i)) rest.push(op);
    // A relaxed read has no effect and no result, so it is left out.
    else if (!model.isRead(op.input, undefined)) rest.push({ ...op, outcome: 'unknown' });
  }
  const options = { stepsMax, memoWordsMax: 1 << 20, from: configuration.state };
  return searchOrder(rest, model, options).verdict === 'illegal';
}

function distinctStates<S, In, Out>(
  configurations: readonly Configuration<S>[],
  model: Model<S, In, Out>,
): S[] {
  const states = new Map<string | number, S>();
  for (const { state } of configurations) states.set(model.stateKey(state), state);
  return [...states.values()];
}
