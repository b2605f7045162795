// The replicated table of the rounds in which instances compare their states. Commands and table are stored as JSON, so
// property names are a format.

import { unreachable } from '../../../core/raft/assert.ts';
import type { LogIndex, NodeId } from '../../../core/raft/types.ts';
import { NO_NODE } from '../../../core/raft/types.ts';
import type { Decision, Report } from './decision.ts';
import { decide, differenceFrom, wasSeen } from './decision.ts';

const LOSSES_MAX = 10;

export type AgreementCommand =
  /** Every state takes its fingerprint here, unless a round is open. */
  | { readonly do: 'begin'; readonly expected: readonly NodeId[] }
  /** `report` is null if the state lacks a command, so that it can never continue. */
  | {
      readonly do: 'report';
      readonly round: LogIndex;
      readonly node: NodeId;
      readonly report: Report | null;
    }
  /** Ends the wait for the members that have not reported. */
  | { readonly do: 'end'; readonly round: LogIndex }
  /** An instance needs a snapshot or checkpoint that is ahead of its state. */
  | { readonly do: 'fetch' }
  /** A member has the state that the round has kept. */
  | { readonly do: 'holds'; readonly round: LogIndex; readonly node: NodeId }
  | { readonly do: 'lost'; readonly loss: Loss }
  /** node.repair(): the next round keeps this node's state, and the losses so far are accepted. */
  | { readonly do: 'keep'; readonly node: NodeId };

/** Callers got answers from a state that has not continued. */
export interface Loss {
  readonly round: LogIndex;
  readonly what: string;
  /** Whether the store is known to have such a state. Several replicas may lose theirs in one round. */
  readonly isSaved: boolean;
  /** The state ended in a crash, and `round` is the first index of the next cluster. */
  readonly isOfReplay?: true;
}

export interface AgreementTable {
  round: { readonly index: LogIndex; awaited: NodeId[]; readonly reports: Report[] } | null;
  /** The last round that was decided. */
  decidedAt: LogIndex;
  /** The members that have the state which it has kept, and those that were leaving. */
  holders: NodeId[];
  leaving: NodeId[];
  answerer: Pick<Report, 'node' | 'version' | 'code'> | null;
  /** The number of rounds in a row that have found a difference. */
  differences: number;
  fetchedAt: LogIndex;
  keep: NodeId;
  /** The losses up to this round are accepted. */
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

/** Returns the decision if the command ends a round. */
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
  // Being the last to run does not make a state right.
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
