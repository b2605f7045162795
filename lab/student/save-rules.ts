// The rules on the order of saves within one event. A real server can crash after any save or send, so each message
// must rest on the state that was saved before it, and each saved state must be safe to restart from.

import type { ApplyMsg } from '../skeleton.ts';
import {
  type Durable,
  entryAt,
  firstLost,
  isSameEntry,
  lastOf,
  type State,
  termAt,
} from './state.ts';
import type { Exchange, Request, Step, Verdict } from './step.ts';
import { firstDifference, firstMissing } from './step-rules.ts';

/** Something that has left the server, and the saved state at that moment. */
export type Output = { readonly saved: Durable } & (
  | { readonly request: Request }
  | { readonly reply: Exchange }
  | { readonly applied: ApplyMsg }
);

/** Judges by the content of each output, because a server may update its own fields before or after it saves. */
export function checkOutputs({ after }: Step, outputs: readonly Output[], id: number): Verdict {
  for (const output of outputs) {
    const { saved } = output;
    const verdict =
      'request' in output
        ? checkRequest(output.request, saved, id)
        : 'reply' in output
          ? checkReply(output.reply, saved)
          : checkApplied(output.applied, saved, after);
    if (verdict !== null) return verdict;
  }
  return null;
}

function checkRequest(request: Request, saved: Durable, id: number): Verdict {
  const { term } = request.args;
  if (term !== saved.currentTerm) return checkTerm(term, saved);
  return request.method === 'requestVote' ? checkVote(id, saved) : checkHeld(request, saved);
}

function checkReply(exchange: Exchange, saved: Durable): Verdict {
  const { method, peer, args, reply } = exchange;
  if (args.term !== saved.currentTerm) return checkTerm(args.term, saved);
  if (method === 'requestVote') return reply.voteGranted ? checkVote(peer, saved) : null;
  return method === 'installSnapshot' || reply.success ? checkHeld(exchange, saved) : null;
}

/** A leader counts its own log for a commit. A follower applies only what a majority has saved already. */
function checkApplied({ index }: ApplyMsg, saved: Durable, after: State): Verdict {
  const isUnsaved = after.role === 'leader' && index > lastOf(saved).index;
  return isUnsaved ? ['logNotSaved', { field: 'log' }] : null;
}

function checkTerm(term: number, { currentTerm: saved }: Durable): Verdict {
  return term > saved ? ['voteNotSaved', { field: 'currentTerm', value: term, saved }] : null;
}

function checkVote(value: number, { votedFor }: Durable): Verdict {
  if (votedFor === value) return null;
  return ['voteNotSaved', { field: 'votedFor', value, saved: String(votedFor) }];
}

/** The saved log or snapshot has the entries that the request carries or replaces. */
function checkHeld({ method, args }: Request, saved: Durable): Verdict {
  if (method === 'appendEntries') {
    return firstMissing(saved, args) === null ? null : ['logNotSaved', { field: 'log' }];
  }
  if (method === 'requestVote' || args.lastIncludedIndex <= saved.lastIncludedIndex) return null;
  const isHeld = termAt(saved, args.lastIncludedIndex) === args.lastIncludedTerm;
  return isHeld ? null : ['logNotSaved', { field: 'snapshotData' }];
}

/** `old` is the saved state before the event. A server may save several times, if no save loses what it needs. */
export function checkSaves(
  step: Step,
  old: Durable,
  saves: readonly Durable[],
  id: number,
): Verdict {
  for (const saved of saves) {
    if (firstDifference(saved, step.after) === null) continue;
    const verdict =
      checkSavedVote(saved, old, id) ??
      checkSavedSnapshot(saved, old, step.after) ??
      checkSavedLog(saved, old, step);
    if (verdict !== null) return verdict;
  }
  return null;
}

/** A vote for itself in a term that it does not campaign in elects nobody. */
function checkSavedVote({ currentTerm, votedFor }: Durable, old: Durable, id: number): Verdict {
  if (currentTerm < old.currentTerm) return ['savedInSteps', { field: 'currentTerm' }];
  const isKept = old.votedFor === null || votedFor === old.votedFor || votedFor === id;
  return currentTerm > old.currentTerm || isKept ? null : ['savedInSteps', { field: 'votedFor' }];
}

function checkSavedSnapshot(saved: Durable, old: Durable, after: State): Verdict {
  const index = saved.lastIncludedIndex;
  if (index < old.lastIncludedIndex) return ['savedInSteps', { field: 'lastIncludedIndex' }];
  const whole = [after, old].find(({ lastIncludedIndex }) => lastIncludedIndex === index);
  const fields = ['lastIncludedTerm', 'snapshotData'] as const;
  const field = whole && fields.find(name => saved[name] !== whole[name]);
  return field === undefined ? null : ['savedInSteps', { field }];
}

function checkSavedLog(saved: Durable, old: Durable, { before, after }: Step): Verdict {
  const lost = firstLost(old, saved);
  const snapshotIndex = after.lastIncludedIndex;
  const conflictsWithSnapshot =
    lost === snapshotIndex && termAt(old, lost) !== after.lastIncludedTerm;
  if (lost !== null && !conflictsWithSnapshot && lost < (firstLost(old, after) ?? Infinity)) {
    return ['savedWithoutEntry', { index: lost }];
  }
  const isMisplaced = saved.log.some((entry, i) => {
    const index = saved.lastIncludedIndex + 1 + i;
    const has = (state: Durable): boolean => isSameEntry(entry, entryAt(state, index));
    return index > snapshotIndex && ![old, before, after].some(has);
  });
  return isMisplaced ? ['savedInSteps', { field: 'log' }] : null;
}
