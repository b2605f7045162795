// Proposals and membership changes: a leader appends them, a follower forwards them once, or they are refused. A
// refusal is definite: nothing was appended and nothing will be.

import type { Core, LeaderRole } from './core.ts';
import { awaitsCommit } from './extensions/deferred-commits.ts';
import { isTransferring } from './extensions/transfer.ts';
import type { Input } from './io.ts';
import { type ChangeOutcome, changeMembership } from './membership.ts';
import type { ForwardChange, ForwardProposals, ForwardReceipt, RefusalReason } from './messages.ts';
import { appendProposals } from './replication.ts';
import { type LogId, NO_NODE, type NodeId, ORIGIN, type Proposal } from './types.ts';

type ProposeInput = Extract<Input, { kind: 'propose' }>;
type ChangeInput = Extract<Input, { kind: 'changeMembership' }>;

/** Appends this node's proposals if it leads, and otherwise forwards them. A Receipt reports the outcome. */
export function propose(core: Core, input: ProposeInput): void {
  const { batch, proposals } = input;
  if (core.role.kind === 'leader') {
    answerOwn(core, batch, admit(core, core.role, proposals));
  } else if (core.leader === NO_NODE) {
    core.refuse(batch, 'noLeader');
  } else {
    // Never retransmit: the reply may be lost although the entry was committed.
    const from = core.id;
    const to = core.leader;
    const term = core.currentTerm;
    core.send({ kind: 'forward', from, to, term, batch, proposals });
  }
}

/** As propose(), for a change of membership. */
export function proposeChange(core: Core, input: ChangeInput): void {
  const { batch, changes, data, expectedConfigIndex } = input;
  if (core.role.kind === 'leader') {
    answerOwn(core, batch, changeMembership(core, core.role, input));
  } else if (core.leader === NO_NODE) {
    core.refuse(batch, 'noLeader');
  } else {
    const envelope = { from: core.id, to: core.leader, term: core.currentTerm };
    const change = { batch, changes, data, expectedConfigIndex };
    core.send({ kind: 'forwardChange', ...envelope, ...change });
  }
}

export function handleForward(core: Core, m: ForwardProposals): void {
  answerForward(core, m, role => admit(core, role, m.proposals));
}

export function handleForwardChange(core: Core, m: ForwardChange): void {
  answerForward(core, m, role => changeMembership(core, role, m));
}

function answerForward(
  core: Core,
  { from, batch }: ForwardProposals | ForwardChange,
  take: (role: LeaderRole) => ChangeOutcome,
): void {
  if (core.role.kind !== 'leader') {
    return sendReceipt(core, from, batch, { ok: false, reason: 'notLeader' });
  }
  const outcome = take(core.role);
  if (outcome.ok) awaitsCommit(core.role, from, core.log.lastIndex);
  sendReceipt(core, from, batch, outcome);
}

export function handleForwardReceipt(core: Core, m: ForwardReceipt): void {
  const first = m.first.index === 0 ? null : m.first;
  core.outbox.receipts.push({ batch: m.batch, first, refusal: m.refusal });
  if (m.refusal === 'notLeader') core.forgetLeader(m.from, m.term);
}

/** Fol1 and Lead2: appends the proposals and returns their position, or refuses them. */
function admit(core: Core, role: LeaderRole, proposals: readonly Proposal[]): ChangeOutcome {
  const reason = refusal(core, role, proposals);
  if (reason !== null) return { ok: false, reason };
  core.cite('Lead2');
  return { ok: true, first: appendProposals(core, role, proposals) };
}

function refusal(
  core: Core,
  role: LeaderRole,
  proposals: readonly Proposal[],
): RefusalReason | null {
  if (isTransferring(role)) return 'transferring';
  const { entryBytesMax, uncommittedBytesMax } = core.config;
  let bytes = 0;
  for (const { data } of proposals) {
    if (data.length > entryBytesMax) return 'tooLarge';
    bytes += data.length;
  }
  // A log that can't commit must not grow without bound; a single large batch is let through.
  const full = role.uncommittedBytes > 0 && role.uncommittedBytes + bytes > uncommittedBytesMax;
  return full ? 'overloaded' : null;
}

function answerOwn(core: Core, batch: number, outcome: ChangeOutcome): void {
  if (outcome.ok) core.outbox.receipts.push({ batch, first: outcome.first, refusal: null });
  else core.refuse(batch, outcome.reason);
}

function sendReceipt(core: Core, to: NodeId, batch: number, outcome: ChangeOutcome): void {
  const first: LogId = outcome.ok ? outcome.first : ORIGIN;
  const refused = outcome.ok ? null : outcome.reason;
  const from = core.id;
  const term = core.currentTerm;
  core.send({ kind: 'forwardReceipt', from, to, term, batch, first, refusal: refused });
}
