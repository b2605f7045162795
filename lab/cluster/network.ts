// The lab's network. It delays, loses and duplicates single messages, so it keeps no order unless it is reliable.

import type { Message } from '../../src/core/engine/raft/messages.ts';
import type { Prng } from '../../src/verify/sim/time/prng.ts';
import type { World } from '../../src/verify/sim/time/world.ts';

export interface Conditions {
  /** The one-way delay of every message. */
  readonly delayMs: number;
  /** Added to the delay, uniformly from 0. */
  readonly jitterMs: number;
  /** The shares of messages that are lost, that arrive twice, and of replies that arrive late. */
  readonly lost: number;
  readonly duplicated: number;
  readonly lateReplies: number;
}

export const RELIABLE: Conditions = {
  delayMs: 0.5,
  jitterMs: 0,
  lost: 0,
  duplicated: 0,
  lateReplies: 0,
};
/** Long links that keep the order. */
export const DISTANT: Conditions = { ...RELIABLE, delayMs: 5 };
/** Reorders, but loses nothing. */
export const SLOW: Conditions = { ...RELIABLE, delayMs: 5, jitterMs: 35 };
export const LOSSY: Conditions = { ...RELIABLE, jitterMs: 18, lost: 0.12, duplicated: 0.03 };
/** Most replies arrive after the next election timeout. */
export const LATE_REPLIES: Conditions = { ...LOSSY, lateReplies: 0.6 };
/** Needs election timeouts of a second or more. */
export const HOSTILE: Conditions = {
  delayMs: 2,
  jitterMs: 140,
  lost: 0.2,
  duplicated: 0.1,
  lateReplies: 0.05,
};

const LATE_MS = { min: 150, max: 2400 };
const REQUESTS: ReadonlySet<Message['kind']> = new Set([
  'voteRequest',
  'append',
  'snapshot',
  'timeoutNow',
  'forward',
  'forwardChange',
  'readIndex',
]);

export interface Packet {
  readonly from: number;
  readonly to: number;
  readonly kind: Message['kind'];
  readonly bytes: number;
  /** The number of entries of an AppendEntries. */
  readonly entries: number;
  /** The answer of a reply that says yes or no. */
  readonly granted: boolean | null;
  /** Returns false if the sender or the receiver has crashed since the packet was sent. */
  deliver(): boolean;
  /** Called at most once. `isUnreachable` is false for a random loss. */
  lose(isUnreachable: boolean): void;
}

type Filter = (packet: Packet) => boolean;

export class Network {
  conditions: Conditions;
  messages = 0;
  requests = 0;
  rejections = 0;
  bytes = 0;
  onDelivery: ((packet: Packet, sentMs: number) => void) | null = null;
  readonly #world: World;
  readonly #random: Prng;
  /** Servers of one group reach each other. The main group is 0, and has no entry. */
  readonly #groups = new Map<number, number>();
  readonly #cuts = new Set<string>();
  #lastGroup = 0;
  #intercept: Filter | null = null;

  constructor(world: World, random: Prng, conditions: Conditions) {
    this.#world = world;
    this.#random = random;
    this.conditions = conditions;
  }

  /** Moves the servers to a group of their own. */
  separate(...servers: number[]): void {
    this.#lastGroup += 1;
    for (const id of servers) this.#groups.set(id, this.#lastGroup);
  }

  /** Moves the servers back to the main group. */
  rejoin(...servers: number[]): void {
    for (const id of servers) this.#groups.delete(id);
  }

  isInMainGroup(id: number): boolean {
    return !this.#groups.has(id);
  }

  /** Cuts one direction of a link, until heal(). */
  cut(from: number, to: number): void {
    this.#cuts.add(`${from}>${to}`);
  }

  heal(): void {
    this.#groups.clear();
    this.#cuts.clear();
  }

  reaches(from: number, to: number): boolean {
    if (this.#cuts.size > 0 && this.#cuts.has(`${from}>${to}`)) return false;
    return this.#groups.get(from) === this.#groups.get(to);
  }

  /** Withholds the matching packets until the returned function delivers them. */
  hold(matches: Filter): () => void {
    return this.#collect(matches, true);
  }

  /** Keeps a duplicate of each matching packet until the returned function delivers it. */
  duplicate(matches: Filter): () => void {
    return this.#collect(matches, false);
  }

  /** Lets new packets pass again. Those that were collected still wait. */
  stopCollecting(): void {
    this.#intercept = null;
  }

  send(packet: Packet): void {
    const isRequest = REQUESTS.has(packet.kind);
    this.messages += 1;
    this.bytes += packet.bytes;
    if (isRequest) this.requests += 1;
    if (packet.kind === 'appendRejected') this.rejections += 1;
    this.#world.digest(packet.bytes);
    if (!this.reaches(packet.from, packet.to)) return packet.lose(true);
    if (this.#intercept?.(packet)) return;
    const sentMs = this.#world.nowMs;
    const delayMs = this.drawDelay(isRequest);
    if (delayMs === null) return packet.lose(false);
    this.#carry(packet, sentMs, delayMs);
    if (!this.#random.chance(this.conditions.duplicated)) return;
    this.#carry(copyOf(packet), sentMs, delayMs + this.#random.logUniform(1, LATE_MS.min));
  }

  /** Returns the delay of one message in milliseconds, or null if it is lost. */
  drawDelay(isRequest: boolean): number | null {
    const { delayMs, jitterMs, lost, lateReplies } = this.conditions;
    if (this.#random.chance(lost)) return null;
    const isLate = !isRequest && this.#random.chance(lateReplies);
    if (isLate) return this.#random.logUniform(LATE_MS.min, LATE_MS.max);
    return delayMs + this.#random.float() * jitterMs;
  }

  #collect(matches: Filter, withholds: boolean): () => void {
    const collected: [Packet, number][] = [];
    this.#intercept = packet => {
      if (!matches(packet)) return false;
      collected.push([withholds ? packet : copyOf(packet), this.#world.nowMs]);
      return withholds;
    };
    return () => {
      this.stopCollecting();
      for (const [packet, sentMs] of collected.splice(0)) this.#carry(packet, sentMs, 0);
    };
  }

  #carry(packet: Packet, sentMs: number, delayMs: number): void {
    this.#world.after(delayMs * 1000, 'deliver', null, () => {
      if (this.reaches(packet.from, packet.to) && packet.deliver()) {
        this.onDelivery?.(packet, sentMs);
      } else {
        packet.lose(true);
      }
    });
  }
}

/** The sender does not notice the loss of a duplicate. */
function copyOf(packet: Packet): Packet {
  return { ...packet, lose() {} };
}
