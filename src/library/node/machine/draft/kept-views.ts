// The rules for a view that the program has kept beyond its command, as in an index beside the state.
//
// A replica that has restored a snapshot has a plain object where another has such a view. So a kept view reads as the plain
// object does, and only a write that would go into the overlay of the ended command is refused. An array has no overlay.

/** The command that has created a view. */
export interface Lifetime {
  /** Whether the command's entry has the rules of cluster format 14. Otherwise a late write stays in the view's overlay. */
  readonly isGuarded: boolean;
  readonly hasEnded: boolean;
}

/**
 * The way in which a command's code runs. `unguarded` is a command of an older entry, and also the commit or abort of any
 * draft.
 */
export type RunKind = 'draft' | 'direct' | 'unguarded';

interface Run {
  readonly kind: RunKind;
  refusal: TypeError | null;
}

/** Shared by all machines of the process, because they may share an index too. */
let running: Run | null = null;
const refusals = new WeakSet<object>();

/** Runs a command's code. A refused write fails it even if the code catches the error. */
export function runAs<T>(kind: RunKind, run: () => T): T {
  const outer = running;
  const own: Run = { kind, refusal: null };
  running = own;
  try {
    const result = run();
    if (own.refusal === null) return result;
  } catch (error) {
    if (own.refusal === null) throw error;
  } finally {
    running = outer;
  }
  throw own.refusal;
}

/** Returns where a write through a view goes after the view's command has ended, or throws. */
export function placeOfLateWrite(view: Lifetime, isChange: boolean): 'overlay' | 'state' {
  const kind = running?.kind;
  if (!view.isGuarded && (kind === undefined || kind === 'unguarded')) return 'overlay';
  // A direct run may have put the view into the state, where later commands reach it by right.
  if (isChange && !(view.isGuarded && (kind === 'direct' || kind === 'unguarded'))) refuse();
  return 'state';
}

/** Throws for any other late change, such as Object.freeze(), unless only older entries are involved. */
export function checkLateChange(view: Lifetime): void {
  if (placeOfLateWrite(view, true) === 'state') refuse();
}

/**
 * The error for a write through a reference from an earlier command. It is a TypeError, so that the node rebuilds its state:
 * the command may also have written through plain objects.
 */
export function keptWriteError(): TypeError {
  const error = new TypeError(
    "an object of the state was changed through a reference that was kept from an earlier command, as in an index beside the state. Keep only the object's id, and look it up in the command's `state`",
  );
  refusals.add(error);
  return error;
}

export function isKeptWriteError(error: unknown): boolean {
  return refusals.has(error as object);
}

function refuse(): never {
  const error = keptWriteError();
  if (running !== null) running.refusal ??= error;
  throw error;
}
