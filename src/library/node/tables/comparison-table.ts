// The replicated record of differences between the nodes' states: the scan that looks for them, the findings, the nodes
// that are out of service for one, and the repair. It changes only through the log, so all nodes draw the same conclusions,
// and these outlast restarts (docs/adr/0015). Commands and table are stored as JSON, so property names are a format.

import { unreachable } from '../../../core/engine/raft/assert.ts';
import type { LogIndex, NodeId } from '../../../core/engine/raft/types.ts';
import type { ComparisonCommand, Roster, Slice, SliceReport } from '../formats/table-commands.ts';

/** The name of the table in a snapshot. */
export const COMPARISON = 'comparison';
const FINDINGS_MAX = 8;

export interface Finding {
  /** A later finding with the same key replaces this one. */
  readonly key: string;
  /** The table, path or result that differs. */
  readonly what: string;
  readonly foundAt: LogIndex;
  /** The nodes of a group agree with each other. */
  readonly groups: readonly (readonly NodeId[])[];
  /** Empty unless one group has a majority of independent witnesses. */
  readonly outvoted: readonly NodeId[];
}

export interface Comparison {
  /** A table of another cluster, as after a recovery, means nothing. */
  readonly cluster: number;
  /** From cluster format 9 on, a state stays outvoted until it is replaced or found equal. */
  isLasting?: true;
  births: Record<NodeId, number>;
  findings: Finding[];
  /** The nodes that are out of service for a result, each with the index of its command. */
  suspended: { readonly node: NodeId; readonly index: LogIndex }[];
  /** The nodes whose state is a copy that no whole pass has compared with all voters yet. */
  copies: NodeId[];
  /** The node whose state the last repair keeps, and those that have yet to fetch it. */
  repair: { readonly keep: NodeId; readonly index: LogIndex; pending: NodeId[] } | null;
  /** Differences up to this index were ended by a repair. */
  repairedAt: LogIndex;
  /** A pass is due if the last one began before this index. */
  wantedAt: LogIndex;
  /** The first index of the last pass. */
  passedAt: LogIndex;
  /** `complete` has the nodes that were compared in every round so far. */
  pass: { cursor: unknown; complete: NodeId[] } | null;
  round:
    | (Roster & {
        readonly index: LogIndex;
        readonly expected: readonly NodeId[];
        reports: SliceReport[];
      })
    | null;
}

export function emptyComparison(cluster: number): Comparison {
  const indexes = { repairedAt: 0, wantedAt: 0, passedAt: 0 };
  return {
    cluster,
    births: {},
    findings: [],
    suspended: [],
    copies: [],
    repair: null,
    ...indexes,
    pass: null,
    round: null,
  };
}

export function applyComparison(
  table: Comparison,
  index: LogIndex,
  command: ComparisonCommand,
): void {
  if ('members' in command) forget(table, node => !command.members.includes(node));
  switch (command.do) {
    case 'started':
      table.wantedAt = index;
      return setBirth(table, command);
    case 'copied':
      return copied(table, index, command);
    case 'scan':
      return beginRound(table, index, command);
    case 'scanned':
      return addReport(table, command);
    case 'differs':
      return resultDiffers(table, index, command);
    case 'repair': {
      const { keep, members } = command;
      const repair = { keep, index, pending: members.filter(node => node !== keep) };
      Object.assign(table, emptyComparison(table.cluster), {
        births: table.births,
        passedAt: table.passedAt,
        wantedAt: index,
        repair,
        repairedAt: index,
      });
      return;
    }
    default:
      unreachable(command);
  }
}

export function awaitsRepair({ repair }: Comparison, node: NodeId): boolean {
  return repair?.pending.includes(node) ?? false;
}

/** Whether the state of this node is known to be wrong. */
export function isSuspect(table: Comparison, node: NodeId): boolean {
  return (
    awaitsRepair(table, node) ||
    table.suspended.some(one => one.node === node) ||
    wasOutvoted(table, node)
  );
}

export function mentions(table: Comparison, node: NodeId): boolean {
  return (
    isSuspect(table, node) || table.findings.some(({ groups }) => groups.flat().includes(node))
  );
}

/** A copy is no second witness for its source. */
function isMajority(
  table: Comparison,
  group: readonly NodeId[],
  voters: readonly NodeId[],
): boolean {
  const witnesses = group.filter(node => !table.copies.includes(node));
  return 2 * voters.filter(node => witnesses.includes(node)).length > voters.length;
}

function setBirth(table: Comparison, { node, birth }: { node: NodeId; birth: number }): void {
  if ((table.births[node] ?? birth) !== birth) forgetState(table, one => one === node);
  table.births[node] = birth;
}

function forget(table: Comparison, isGone: (node: NodeId) => boolean): void {
  forgetState(table, isGone);
  table.copies = table.copies.filter(node => !isGone(node));
  table.births = Object.fromEntries(
    Object.entries(table.births).filter(([node]) => !isGone(Number(node))),
  );
  if (table.repair !== null)
    table.repair.pending = table.repair.pending.filter(node => !isGone(node));
}

/** Drops what is known about states that no longer exist. */
function forgetState(table: Comparison, isGone: (node: NodeId) => boolean): void {
  const remaining = (nodes: readonly NodeId[]) => nodes.filter(node => !isGone(node));
  table.suspended = table.suspended.filter(({ node }) => !isGone(node));
  table.findings = table.findings
    .map(one => {
      const groups = one.groups.map(remaining).filter(group => group.length > 0);
      return { ...one, groups, outvoted: remaining(one.outvoted) };
    })
    .filter(
      ({ groups, outvoted }) => groups.length > 1 || (table.isLasting && outvoted.length > 0),
    );
  if (table.pass !== null) table.pass.complete = remaining(table.pass.complete);
  if (table.round !== null)
    table.round.reports = table.round.reports.filter(({ node }) => !isGone(node));
}

type CommandOf<Verb> = Extract<ComparisonCommand, { do: Verb }>;

function copied(
  table: Comparison,
  at: LogIndex,
  { node, source, index, birth }: CommandOf<'copied'>,
): void {
  if (birth !== undefined) table.births[node] = birth;
  forgetState(table, one => one === node);
  if (table.isLasting) inheritFindings(table, node, source);
  table.wantedAt = at;
  // Only a scan could end that state, and some state machines have none.
  if (table.passedAt > 0 && !table.copies.includes(node)) table.copies.push(node);
  const { repair } = table;
  if (repair?.keep === node && awaitsRepair(table, source)) table.repair = null;
  if (repair === null || index < repair.index) return;
  if (awaitsRepair(table, node)) table.repairedAt = Math.max(table.repairedAt, index);
  const others = repair.pending.filter(one => one !== node);
  repair.pending = others.includes(source) ? [...others, node] : others;
}

/** The copy of an outvoted state is outvoted too. */
function inheritFindings(table: Comparison, copy: NodeId, source: NodeId): void {
  const withCopy = (nodes: readonly NodeId[]) =>
    nodes.includes(source) ? [...nodes, copy] : nodes;
  table.findings = table.findings.map(one => ({
    ...one,
    groups: one.groups.map(withCopy),
    outvoted: withCopy(one.outvoted),
  }));
}

function wasOutvoted(table: Comparison, node: NodeId): boolean {
  return table.findings.some(({ outvoted }) => outvoted.includes(node));
}

function resultDiffers(table: Comparison, at: LogIndex, command: CommandOf<'differs'>): void {
  const { node, index, voters, members } = command;
  const others = command.others.filter(one => members.includes(one) && !awaitsRepair(table, one));
  if (index <= table.repairedAt || awaitsRepair(table, node) || others.length === 0) return;
  setBirth(table, command);
  if (table.suspended.some(one => one.node === node)) return;
  const isOutvoted = isMajority(table, others, voters);
  const out = [node, ...table.suspended.map(one => one.node)].filter(one => voters.includes(one));
  if (isOutvoted && 2 * out.length < voters.length) table.suspended.push({ node, index });
  const what = `the result of the command at index ${index}`;
  addFinding(table, {
    key: `result ${node}`,
    what,
    foundAt: at,
    groups: [[node], others],
    outvoted: isOutvoted ? [node] : [],
  });
}

/** A comparison without a majority does not overrule one that had it. */
function addFinding(table: Comparison, found: Finding): void {
  const isUndecided = table.isLasting && found.outvoted.length === 0;
  const earlier = found.groups.flat().filter(node => wasOutvoted(table, node));
  const finding = isUndecided ? { ...found, outvoted: earlier } : found;
  table.findings = [...table.findings.filter(({ key }) => key !== finding.key), finding].slice(
    -FINDINGS_MAX,
  );
}

function beginRound(
  table: Comparison,
  index: LogIndex,
  { members, voters, expected }: CommandOf<'scan'>,
): void {
  endRound(table);
  if (table.pass === null) table.passedAt = index;
  table.pass ??= { cursor: null, complete: [...members] };
  table.round = { index, members, voters, expected, reports: [] };
}

function addReport(
  table: Comparison,
  { do: _, round: index, ...report }: CommandOf<'scanned'>,
): void {
  const { round } = table;
  if (round?.index !== index || !round.members.includes(report.node)) return;
  round.reports = [...round.reports.filter(({ node }) => node !== report.node), report];
  if (round.expected.every(id => round.reports.some(({ node }) => node === id))) endRound(table);
}

function endRound(table: Comparison): void {
  const { round, pass } = table;
  table.round = null;
  if (round === null || pass === null || round.reports.length === 0) return;
  const reports = round.reports.filter(
    ({ node, parts }) => parts.length > 0 && !awaitsRepair(table, node),
  );
  const programs = groupBy(reports, ({ program }) => program);
  for (const same of programs) compare(table, same, round);
  pass.complete = pass.complete.filter(
    id => programs.length === 1 && reports.some(({ node }) => node === id),
  );
  pass.cursor = reports[0]?.next ?? null;
  if (pass.cursor !== null) return;
  table.pass = null;
  const wereCompared = (nodes: readonly NodeId[]) =>
    nodes.every(node => pass.complete.includes(node));
  const hasWitness = ({ outvoted }: Finding) =>
    !table.isLasting || pass.complete.some(node => !outvoted.includes(node));
  table.findings = table.findings.filter(
    one => one.foundAt >= table.passedAt || !wereCompared(one.groups.flat()) || !hasWitness(one),
  );
  if (table.findings.length === 0 && wereCompared(round.voters))
    table.copies = table.copies.filter(node => !pass.complete.includes(node));
}

function compare(
  table: Comparison,
  reports: readonly SliceReport[],
  round: NonNullable<Comparison['round']>,
): void {
  const groups = groupBy(reports, ({ parts }) => JSON.stringify(parts)).map(group =>
    group.map(({ node }) => node).sort((a, b) => a - b),
  );
  if (groups.length === 1) return;
  const majority = groups.find(group => isMajority(table, group, round.voters));
  const outvoted = majority === undefined ? [] : groups.filter(group => group !== majority).flat();
  const isCommon = ([name, hash]: Slice['parts'][number]) =>
    reports.every(({ parts }) => parts.some(part => part[0] === name && part[1] === hash));
  const part =
    reports.flatMap(({ parts }) => parts).find(one => !isCommon(one))?.[0] ?? 'the state';
  const engines = groupBy(reports, ({ engine }) => engine).map(
    group => `${group[0]!.engine} on node ${group.map(({ node }) => node).join(', ')}`,
  );
  const what = engines.length > 1 ? `${part} (${engines.join('; ')})` : part;
  // A round that a node has missed must not replace the finding of one with all nodes.
  addFinding(table, {
    key: `${part} ${reports.length}`,
    what,
    foundAt: round.index,
    groups,
    outvoted,
  });
}

function groupBy<T>(items: readonly T[], keyOf: (item: T) => string): T[][] {
  return [...Map.groupBy(items, keyOf).values()];
}
