// Handles a node whose history has diverged from its leader's (raft/extensions/divergence.ts): the error for its operator, the
// last message (farewell) that it sends to the other members, and their record of it.

import { adviceText } from '../../base/advice/advice.ts';
import { DIVERGED_ADVICE } from '../../base/advice/stored-data.ts';
import { LIBRARY_WORDING, type Wording } from '../../base/advice/wording.ts';
import { pause } from '../../base/clock.ts';
import { KontikiError } from '../../base/errors.ts';
import type { Divergence, Writer } from '../raft/io.ts';
import type { AppendRejected, Message } from '../raft/messages.ts';
import { isMember } from '../raft/quorum.ts';
import { type Configuration, type LogIndex, type NodeId, ORIGIN } from '../raft/types.ts';
import type { DriverOptions } from './driver-types.ts';

/**
 * The farewell is repeated: a node notices the divergence right after its start, while its links may still be
 * connecting.
 */
const ANNOUNCEMENTS = 10;
const ANNOUNCEMENT_PAUSE_MS = 100;
/** A link that lasts this long does not belong to the process that sent the farewell. */
const RETURNED_AFTER_MS = 5 * ANNOUNCEMENTS * ANNOUNCEMENT_PAUSE_MS;

/** The error that stops a member whose committed history differs from its cluster's. */
export class DivergedError extends KontikiError {
  readonly index: LogIndex;

  constructor(index: LogIndex, finding: string, words: Wording) {
    const text = `${finding} This member has stopped and keeps its data. ${adviceText(DIVERGED_ADVICE, words)}.`;
    super('HISTORY_DIVERGED', 'unknown', text);
    this.index = index;
  }
}

const CAUSE = "An old copy of a member's data was put back, or a disk has lost what it confirmed.";

export function divergedFromLeader(divergence: Divergence, words = LIBRARY_WORDING): DivergedError {
  const finding = `${whatDiffers(divergence, words)} ${CAUSE} ${whatIsMissing(divergence)}`;
  return new DivergedError(divergence.index, finding, words);
}

/**
 * The DivergedError for a node that a peer with another history reports as removed. That history does not list the node, so
 * it gets no appends to compare.
 */
export function divergedFromPeer(index: LogIndex, address: string, words: Wording): DivergedError {
  const peer = address === '' ? 'another member' : `the member at ${address}`;
  const finding =
    `${peer} reports that this member was removed, but the two have committed different entries from ${index} on. ` +
    `${CAUSE} The writes that were acknowledged here since then are missing there. The leader is on that side, which may be the one with the old data.`;
  return new DivergedError(index, finding, words);
}

/** The DivergedError for a node that is damaged or knows of its removal, and so runs no Raft core (replica/repair.ts). */
export function divergedFromCluster(index: LogIndex, words = LIBRARY_WORDING): DivergedError {
  const finding =
    `this member and its cluster have committed different entries from ${index} on. ` +
    `${CAUSE} The writes that were acknowledged here since then are missing in the cluster.`;
  return new DivergedError(index, finding, words);
}

function whatDiffers({ index, own, theirs, leader }: Divergence, { nameOf }: Wording): string {
  return (
    `this member and its leader, ${nameOf(leader)}, have different histories: entry ${index} is of ` +
    `${writerText(own)} here, and of ${writerText(theirs)} there.`
  );
}

function writerText({ term, mark }: Writer): string {
  return mark === 0 ? `term ${term}` : `term ${term} (leadership ${mark.toString(16)})`;
}

function whatIsMissing({ index, commitIndex, last }: Divergence): string {
  return index <= commitIndex
    ? `The leader is missing acknowledged writes: entries ${index} to ${commitIndex} are committed here.`
    : `The leader may be missing acknowledged writes: it lacks entries ${index} to ${last.index}.`;
}

/** Notifies every member, because any of them may lead next or be asked for its status. */
export async function announceDivergence(
  { transport, clock, raft }: DriverOptions,
  divergedAt: LogIndex,
): Promise<void> {
  // With term 0, the core of every release ignores the message as stale.
  const rejection = { from: raft.id, term: 0, rejected: 0, hint: ORIGIN, round: 0, divergedAt };
  const to = (id: NodeId): AppendRejected => ({ kind: 'appendRejected', to: id, ...rejection });
  for (let i = 0; i < ANNOUNCEMENTS; i++) {
    transport.send(transport.links().map(({ id }) => to(id)));
    await pause(clock, ANNOUNCEMENT_PAUSE_MS);
  }
}

interface Alarm {
  readonly text: string;
  /** When the link last came up; null if it has not since the last farewell. */
  connectedAt: number | null;
}

type PeersOptions = Pick<DriverOptions, 'words' | 'events' | 'clock' | 'transport'>;

/** The members that have reported a divergence, until they are removed or take part again. */
export class DivergedPeers {
  readonly #options: PeersOptions;
  readonly #alarms = new Map<NodeId, Alarm>();

  constructor(options: PeersOptions) {
    this.#options = options;
  }

  get alarms(): string[] {
    return [...this.#alarms.values()].map(({ text }) => text);
  }

  onMessage(message: Message): void {
    const index = message.kind === 'appendRejected' ? message.divergedAt : undefined;
    if (index !== undefined) this.#add(message.from, index);
    else if (this.#alarms.size > 0) this.#alarms.delete(message.from);
  }

  onConnected(peer: NodeId): void {
    const alarm = this.#alarms.get(peer);
    if (alarm !== undefined) alarm.connectedAt = this.#options.clock.now();
  }

  /**
   * Followers send each other no messages, so a follower recognizes a member's return by its link. A diverged directory
   * is refused before any link opens.
   */
  forgetReturned(now: number): void {
    for (const [peer, { connectedAt }] of this.#alarms) {
      const hasLasted = connectedAt !== null && now - connectedAt >= RETURNED_AFTER_MS;
      if (hasLasted && this.#options.transport.isUp(peer)) this.#alarms.delete(peer);
    }
  }

  #add(peer: NodeId, index: LogIndex): void {
    const known = this.#alarms.get(peer);
    if (known !== undefined) {
      known.connectedAt = null;
      return;
    }
    const { words = LIBRARY_WORDING, events } = this.#options;
    const text =
      `${words.nameOf(peer)} has stopped: from entry ${index} on its history differs from the leader's, and ` +
      'writes that were acknowledged there are missing in the cluster. Keep its data; its log describes the two ways to recover';
    this.#alarms.set(peer, { text, connectedAt: null });
    events?.log?.('error', `HISTORY_DIVERGED: ${text}.`);
  }

  keepMembers(config: Configuration): void {
    for (const peer of this.#alarms.keys()) if (!isMember(config, peer)) this.#alarms.delete(peer);
  }
}
