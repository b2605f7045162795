// The messages by which peers exchange their status. Each travels as a forwarded batch of term 0 with one proposal,
// which no replica sends, so every transport carries it unchanged.

import { jsonCodec } from '../../base/json-codec.ts';
import type {
  FailureOutput,
  LauncherStatus,
  PathCost,
  StartProgress,
  Traffic,
} from '../../base/launcher-status.ts';
import type {
  LinkStatus,
  MemberStatus,
  ReceivedStatus,
  StatementCost,
} from '../../base/member-status.ts';
import type { ForwardProposals, Message } from '../../engine/raft/messages.ts';
import type { NodeId } from '../../engine/raft/types.ts';

/** A request for statuses, or its reply. `all` also asks for the statuses that the peer has received. */
export type StatusMessage =
  { readonly ask: 'own' | 'all' } | { readonly statuses: readonly ReceivedStatus[] };

export function isStatusMessage(message: Message): boolean {
  return message.kind === 'forward' && message.term === 0 && message.proposals.length === 1;
}

export function encodeStatusMessage(from: NodeId, to: NodeId, content: StatusMessage): Message {
  const data = jsonCodec.encode(content);
  const proposal = { kind: 'command', data, session: 0, sequence: 0 } as const;
  return { kind: 'forward', from, to, term: 0, batch: 0, proposals: [proposal] };
}

/** Decodes a status message. Null for a malformed message. Statuses of an unknown shape are left out. */
export function decodeStatusMessage(message: Message): StatusMessage | null {
  try {
    const { data } = (message as ForwardProposals).proposals[0]!;
    const { ask, statuses } = jsonCodec.decode(data) as { ask?: unknown; statuses?: unknown };
    if (ask === 'own' || ask === 'all') return { ask };
    return Array.isArray(statuses) ? { statuses: statuses.filter(isReceivedStatus) } : null;
  } catch {
    return null;
  }
}

type Check = (value: unknown) => boolean;

const isText: Check = value => typeof value === 'string';
const isNumber: Check = value => Number.isFinite(value);
const orNull = (check: Check) => (value: unknown) => value === null || check(value);
const listOf = (check: Check) => (value: unknown) => Array.isArray(value) && value.every(check);
const oneOf =
  (...known: string[]) =>
  (value: unknown) =>
    known.includes(value as string);

function shape<T>(checks: Record<keyof T, Check>): Check {
  const all: [string, Check][] = Object.entries(checks);
  return value =>
    typeof value === 'object' &&
    value !== null &&
    all.every(([name, check]) => check((value as Record<string, unknown>)[name]));
}

const isLink = shape<LinkStatus>({
  to: isNumber,
  state: oneOf('up', 'reversed', 'down'),
  problem: orNull(isText),
  roundTripMs: orNull(isNumber),
  ageMs: isNumber,
});

const isCost = shape<StatementCost>({
  kind: isText,
  sql: isText,
  count: isNumber,
  totalMs: isNumber,
  maxMs: isNumber,
});

const isLauncher = shape<LauncherStatus>({
  unready: orNull(isText),
  freeBytes: orNull(isNumber),
  lacksRoom: value => typeof value === 'boolean',
  start: orNull(
    shape<StartProgress>({
      step: isText,
      since: isNumber,
      limitMs: isNumber,
      answer: orNull(shape({ status: orNull(isNumber), text: isText })),
      output: listOf(isText),
    }),
  ),
  servesSince: orNull(isNumber),
  outputs: listOf(shape<FailureOutput>({ node: isText, at: isNumber, lines: listOf(isText) })),
  traffic: shape<Traffic>({
    requests: isNumber,
    held: isNumber,
    refused: isNumber,
    failed: isNumber,
    answers: isNumber,
    waitMs: isNumber,
    waiting: isNumber,
    batches: isNumber,
    paths: listOf(shape<PathCost>({ path: isText, batches: isNumber, bytes: isNumber })),
  }),
  lastSegmentAt: orNull(isNumber),
});

const isStatus = shape<MemberStatus>({
  id: isNumber,
  role: oneOf('leader', 'follower', 'candidate', 'learner', 'guest'),
  leader: isNumber,
  term: isNumber,
  commitIndex: isNumber,
  appliedIndex: isNumber,
  links: listOf(isLink),
  time: value => value === undefined || isNumber(value),
  name: isText,
  version: isText,
  uptimeMs: isNumber,
  memoryBytes: isNumber,
  memoryLimitBytes: orNull(isNumber),
  diskBytes: orNull(isNumber),
  diskLimitBytes: orNull(isNumber),
  lastBackupAt: orNull(isNumber),
  problems: listOf(shape({ name: isText, detail: isText })),
  statements: value => listOf(isCost)(value ?? []),
  launcher: value => value === undefined || isLauncher(value),
});

const isReceivedStatus = shape<ReceivedStatus>({
  status: isStatus,
  ageMs: isNumber,
});
