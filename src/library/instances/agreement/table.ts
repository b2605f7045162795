// The replicated table of the rounds in which instances compare their states. Commands and table are stored as JSON, so
// property names are a format.

import { unreachable } from '../../../core/engine/raft/assert.ts';
import type { LogIndex, NodeId } from '../../../core/engine/raft/types.ts';
import { NO_NODE } from '../../../core/engine/raft/types.ts';
import type { Decision, Report } from './decision.ts';
import { decide, differenceFrom, wasSeen } from './decision.ts';

const LOSSES_MAX = 10;

export type AgreementCommand =
  /** Begins a round, unless one is open. Every instance takes the fingerprint of its state at this entry. */
  | { readonly do: 'begin'; readonly expected: readonly NodeId[] }
  /** A member's report. `report` is null if the member's state lacks a command, and so must never be kept. */
  | {
      readonly do: 'report';
      readonly round: LogIndex;
      readonly node: NodeId;
      readonly report: Report | null;
    }
  /** Ends the wait for the members that have not reported. */
  | { readonly do: 'end'; readonly round: LogIndex }
  /** Asks for a snapshot or checkpoint that is newer than the state of the instance that sends this. */
  | { readonly do: 'fetch' }
  /** Records that a member now has the state that the round has kept. */
  | { readonly do: 'holds'; readonly round: LogIndex; readonly node: NodeId }
  | { readonly do: 'lost'; readonly loss: Loss }
  /** node.repair(): the next round keeps this node's state, and the losses so far are accepted. */
  | { readonly do: 'keep'; readonly node: NodeId };

/** A loss: callers got answers from a state that was not kept. */
export interface Loss {
  readonly round: LogIndex;
  readonly what: string;
  /** Whether at least one lost state is set aside in the store. Several replicas may lose their states in one round. */
  readonly isSaved: boolean;
  /** Set if the replay after a crash found the loss. `round` is then the first index of the next cluster. */
  readonly isOfReplay?: true;
}

export interface AgreementTable {
  round: { readonly index: LogIndex; awaited: NodeId[]; readonly reports: Report[] } | null;
  /** The last round that was decided. */
  decidedAt: LogIndex;
  /** The members that have the state which that round has kept (`holders`), and the members that were leaving in it. */
  holders: NodeId[];
  leaving: NodeId[];
  answerer: Pick<Report, 'node' | 'version' | 'code'> | null;
  /** The number of rounds in a row that have found a difference. */
  differences: number;
  fetchedAt: LogIndex;
  keep: NodeId;
  /** An operator has accepted the losses up to this round with repair(). */
  acceptedAt: LogIndex;
  losses: Loss[];
}

export function emptyTable(): AgreementTable {
  return {
    round: null,
    decidedAt: 0,
    holders: [],
    leaving: [],
    answerer: null,
    differences: 0,
    fetchedAt: 0,
    keep: NO_NODE,
    acceptedAt: 0,
    losses: [],
  };
}

/** Applies a command to the agreement table. Returns the decision if the command ends a round. */
export function applyAgreement(
  table: AgreementTable,
  index: LogIndex,
  command: AgreementCommand,
): Decision | null {
  const { round } = table;
  switch (command.do) {
    case 'begin':
      table.round ??= { index, awaited: [...command.expected], reports: [] };
      return null;
    case 'report':
      if (round?.index !== command.round || round.reports.some(({ node }) => node === command.node))
        return null;
      if (command.report !== null) round.reports.push(command.report);
      round.awaited = round.awaited.filter(node => node !== command.node);
      return round.awaited.length === 0 ? endRound(table) : null;
    case 'end':
      return round?.index === command.round ? endRound(table) : null;
    case 'fetch':
      table.fetchedAt = index;
      return null;
    case 'holds':
      if (command.round === table.decidedAt && !table.holders.includes(command.node))
        table.holders.push(command.node);
      return null;
    case 'lost':
      addLoss(table, command.loss);
      return null;
    case 'keep':
      Object.assign(table, { keep: command.node, acceptedAt: index, losses: [] });
      return null;
    default:
      return unreachable(command);
  }
}

function endRound(table: AgreementTable): Decision | null {
  const { index: round, reports } = table.round!;
  table.round = null;
  if (reports.length === 0) return null;
  const decision = decide(reports, table.keep, table.answerer?.node);
  const { kept, answerer } = decision;
  const others = reports.filter(one => !kept.includes(one));
  if (table.keep !== NO_NODE) table.acceptedAt = Math.max(table.acceptedAt, round);
  for (const one of others)
    if (wasSeen(one) && !one.isOutvoted)
      addLoss(table, { round, what: differenceFrom(kept, one.print) ?? 'state', isSaved: false });
  // Record a loss if an outvoted state is kept only because no member with the right state is running.
  if (kept.every(({ isOutvoted }) => isOutvoted))
    addLoss(table, { round, what: 'state', isSaved: false });
  table.decidedAt = round;
  table.holders = kept.map(({ node }) => node);
  table.leaving = reports.filter(({ isLeaving }) => isLeaving).map(({ node }) => node);
  table.answerer = answerer
    ? { node: answerer.node, version: answerer.version, code: answerer.code }
    : null;
  table.differences = others.length === 0 ? 0 : table.differences + 1;
  table.keep = NO_NODE;
  return decision;
}

export function addLoss(table: AgreementTable, loss: Loss): void {
  if (loss.round <= table.acceptedAt) return;
  const known = table.losses.find(({ round }) => round === loss.round);
  const merged = { ...loss, isSaved: loss.isSaved || known?.isSaved === true };
  table.losses = [...table.losses.filter(one => one !== known), merged].slice(-LOSSES_MAX);
}

/** Whether the loss is recorded or accepted. */
export function hasLoss({ acceptedAt, losses }: AgreementTable, { round, isSaved }: Loss): boolean {
  return (
    round <= acceptedAt || losses.some(one => one.round === round && (one.isSaved || !isSaved))
  );
}
