// The network between the servers: messages with a time of arrival, links that can be cut, and what a
// person does to a message on its way.

import type { Message } from '../../src/core/engine/raft/messages.ts';
import type { Entry, LogId, NodeId } from '../../src/core/engine/raft/types.ts';
import type { Prng } from '../../src/verify/sim/time/prng.ts';
import type { Flight } from './frame.ts';
import { textOf } from './machine.ts';
import { NEWEST } from './run.ts';

const TRAILS_MAX = 100;
const TRAILS_CUT = 2 * TRAILS_MAX;
/** As much later as a person notices, and longer than an election takes. */
const DELAY_MS = 400;

export interface Travelling {
  flight: Flight;
  readonly message: Message;
  /** Null once it is taken away. */
  readonly event: { run: (() => void) | null };
}

export interface NetworkParts {
  readonly chance: Prng;
  readonly delayMs: number;
  /** Decides whether the next message is lost by chance. */
  loses(): boolean;
  now(): number;
  at(time: number, run: () => void): Travelling['event'];
  /** False when nobody takes it. */
  deliver(travelling: Travelling): boolean;
}

export class Network {
  readonly #parts: NetworkParts;
  readonly cuts = new Set<string>();
  readonly #travelling = new Map<number, Travelling>();
  #flights: readonly Flight[] | null = null;
  #trails: Flight[] = [];
  #shownTrails: readonly Flight[] | null = null;
  /** Links keep the order of their messages, as TCP does. */
  readonly #lastArrival = new Map<string, number>();
  #id = 0;

  constructor(parts: NetworkParts) {
    this.#parts = parts;
  }

  get sent(): number {
    return this.#id;
  }

  get flights(): readonly Flight[] {
    this.#flights ??= [...this.#travelling.values()].map(({ flight }) => flight);
    return this.#flights;
  }

  get trails(): readonly Flight[] {
    this.#shownTrails ??= this.#trails.slice(-TRAILS_MAX);
    return this.#shownTrails;
  }

  send(message: Message): void {
    const { chance, delayMs, now } = this.#parts;
    const link = `${message.from}>${message.to}`;
    const arrival = now() + delayMs + chance.below(delayMs / 2 + 1);
    const arrivesAt = Math.max(arrival, this.#lastArrival.get(link) ?? 0);
    this.#lastArrival.set(link, arrivesAt);
    this.#launch(message, arrivesAt);
  }

  drop(which: number): void {
    const travelling = this.#travelling.get(this.#idOf(which));
    if (travelling === undefined) return;
    travelling.event.run = null;
    this.#take(travelling);
    this.#leaveTrail(travelling.flight, true);
  }

  delay(which: number): void {
    const id = this.#idOf(which);
    const travelling = this.#travelling.get(id);
    if (travelling === undefined) return;
    travelling.event.run = null;
    this.#take(travelling);
    this.#launch(travelling.message, travelling.flight.arrivesAt + DELAY_MS, travelling.flight);
  }

  repeat(which: number): void {
    const travelling = this.#travelling.get(this.#idOf(which));
    if (travelling === undefined) return;
    this.#launch(travelling.message, travelling.flight.arrivesAt + this.#parts.delayMs);
  }

  cut(from: NodeId, to: NodeId): void {
    this.cuts.add(`${from}>${to}`);
  }

  join(from: NodeId, to: NodeId): void {
    this.cuts.delete(`${from}>${to}`);
  }

  split(all: readonly NodeId[], groups: readonly (readonly NodeId[])[]): void {
    this.cuts.clear();
    const groupOf = (id: NodeId) => groups.find(group => group.includes(id)) ?? id;
    for (const from of all) {
      for (const to of all) if (groupOf(from) !== groupOf(to)) this.cut(from, to);
    }
  }

  #idOf(which: number): number {
    return which === NEWEST ? ([...this.#travelling.keys()].at(-1) ?? NEWEST) : which;
  }

  #launch(message: Message, arrivesAt: number, again: Flight | null = null): void {
    const id = again?.id ?? ++this.#id;
    const sentAt = again?.sentAt ?? this.#parts.now();
    const lost = this.#isCut(message) || (again === null && this.#parts.loses());
    const flight = again ? { ...again, arrivesAt } : flightOf(id, message, sentAt, arrivesAt, lost);
    // What the cut swallows is seen to start, and gets half the way.
    const end = lost ? (sentAt + arrivesAt) / 2 : arrivesAt;
    const event = this.#parts.at(end, () => this.#arrive(id));
    this.#travelling.set(id, { flight, message, event });
    this.#flights = null;
  }

  #arrive(id: number): void {
    const travelling = this.#travelling.get(id)!;
    this.#take(travelling);
    const { message, flight } = travelling;
    const isTaken = !flight.lost && !this.#isCut(message) && this.#parts.deliver(travelling);
    this.#leaveTrail(flight, !isTaken);
  }

  #take({ flight }: Travelling): void {
    this.#travelling.delete(flight.id);
    this.#flights = null;
  }

  #leaveTrail(flight: Flight, lost: boolean): void {
    this.#shownTrails = null;
    this.#trails.push(lost ? { ...flight, arrivesAt: this.#parts.now(), lost } : flight);
    if (this.#trails.length > TRAILS_CUT) this.#trails = this.#trails.slice(-TRAILS_MAX);
  }

  #isCut({ from, to }: Message): boolean {
    return this.cuts.has(`${from}>${to}`);
  }
}

function flightOf(
  id: number,
  m: Message,
  sentAt: number,
  arrivesAt: number,
  lost: boolean,
): Flight {
  const { from, to, kind, term } = m;
  const granted = verdictOf(m);
  const facts = factsOf(m);
  return { id, from, to, kind, term, granted, facts, sentAt, arrivesAt, lost };
}

function verdictOf(m: Message): boolean | null {
  if (m.kind === 'voteReply') return m.granted;
  if (m.kind === 'appendAccepted') return true;
  return m.kind === 'appendRejected' ? false : null;
}

/** By the paper's names, as far as it has one. */
function factsOf(m: Message): [string, string][] {
  switch (m.kind) {
    case 'voteRequest':
      return [
        ['lastLog', place(m.last)],
        ['preVote', m.preVote ? 'true' : ''],
      ];
    case 'append':
      return [
        ['prevLog', place(m.prev)],
        ['entries', m.entries.map(entryText).join(', ')],
        ['leaderCommit', String(m.leaderCommit)],
      ];
    case 'appendAccepted':
      return [['matchIndex', String(m.match)]];
    case 'appendRejected':
      return [
        ['rejected', String(m.rejected)],
        [m.hint.term === 0 ? 'XLen' : 'XTerm/XIndex', hintText(m.hint)],
      ];
    case 'snapshot':
      return [['lastIncluded', place(m.meta.last)]];
    case 'readIndexReply':
      return [['readIndex', String(m.index)]];
    default:
      return [];
  }
}

function hintText({ term, index }: LogId): string {
  return term === 0 ? String(index - 1) : `${term}/${index}`;
}

function place({ term, index }: LogId): string {
  return `${index} (term ${term})`;
}

function entryText({ index, term, data }: Entry): string {
  const text = textOf(data);
  return `${index}:${term}${text === '' ? '' : ` ${text}`}`;
}
