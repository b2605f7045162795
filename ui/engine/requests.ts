// What clients have asked and were told. A server answers for an entry when it applies it at the place
// and in the term that the leader named; another entry there, or one of a later term before it, means that the request is lost.

import type { Ready } from '../../src/core/engine/raft/io.ts';
import type { Entry, LogId, LogIndex, NodeId } from '../../src/core/engine/raft/types.ts';
import type { Broken, RequestView } from './frame.ts';
import type { Server } from './server.ts';

/** A frame has the last requests, and the earlier ones that were lost. */
const RECENT = 12;
const VIEWS_MAX = 40;

interface Request {
  view: RequestView;
  place: LogId | null;
  /** When a follower took it; null at a leader, and once the leader has answered. */
  forwardedAt: number | null;
  /** The last write that had been answered when this was asked. */
  readonly after: LogIndex;
}

interface WaitingRead {
  readonly id: number;
  readonly at: NodeId;
  readonly key: string;
  readonly index: LogIndex;
}

export class Requests {
  #requests: Request[] = [];
  #reads: WaitingRead[] = [];
  #views: readonly RequestView[] = [];
  /** The result of each applied entry, by index and term. */
  readonly #results = new Map<string, string>();
  #answered: LogIndex = 0;
  readonly #tell: (broken: Broken) => void;

  constructor(tell: (broken: Broken) => void) {
    this.#tell = tell;
  }

  get views(): readonly RequestView[] {
    return this.#views;
  }

  /** Returns the request's number, which is also its batch or read. */
  ask(client: string, at: NodeId, text: string, forwardedAt: number | null): number {
    const id = this.#requests.length + 1;
    this.#requests.push({
      view: { id, client, at, text, state: 'waiting', answer: '' },
      place: null,
      forwardedAt,
      after: this.#answered,
    });
    this.#share();
    return id;
  }

  end(id: number, state: RequestView['state'], answer: string): void {
    const request = this.#requests[id - 1];
    if (request?.view.state !== 'waiting') return;
    request.view = { ...request.view, state, answer };
    this.#share();
  }

  answered(server: Server, { receipts, reads }: Ready): void {
    for (const { batch, first, refusal } of receipts) {
      if (first === null) this.end(batch, 'refused', refusal ?? '');
      else Object.assign(this.#requests[batch - 1]!, { place: first, forwardedAt: null });
    }
    for (const { read, index } of reads) {
      const request = this.#requests[read - 1]!;
      request.forwardedAt = null;
      const key = request.view.text.replace('get ', '');
      if (index === null) this.end(read, 'refused', 'noLeader');
      else this.#reads.push({ id: read, at: server.id, key, index });
    }
    for (const request of this.#waitingAt(server.id)) this.#settle(request, server);
    this.readable(server);
  }

  applied({ index, term }: Entry, answer: string): void {
    this.#results.set(`${index}/${term}`, answer);
  }

  /** A follower forwards a request once. If that message or its answer is lost, the outcome stays unknown. */
  expire(id: NodeId, before: number): void {
    for (const { view, forwardedAt } of this.#waitingAt(id)) {
      if (forwardedAt !== null && forwardedAt < before) this.end(view.id, 'unknown', '');
    }
  }

  #waitingAt(id: NodeId): Request[] {
    return this.#requests.filter(({ view }) => view.state === 'waiting' && view.at === id);
  }

  /** Ends a write as soon as the applied entries of its server decide it. */
  #settle({ view: { id }, place }: Request, { raft, machine }: Server): void {
    if (place === null) return;
    const term = raft!.termAt(Math.min(place.index, machine.index));
    if (place.index > machine.index) {
      // Terms never decrease along a log.
      if (term !== undefined && term > place.term) this.end(id, 'lost', '');
    } else if (term === place.term) {
      this.#answered = Math.max(this.#answered, place.index);
      this.end(id, 'done', this.#results.get(`${place.index}/${term}`) ?? '');
    } else {
      // A snapshot does not say which entries it was made of.
      this.end(id, term === undefined ? 'unknown' : 'lost', '');
    }
  }

  /** Reads are served as soon as the state machine is as far as the leader had committed. */
  readable(server: Server): void {
    const applied = server.raft?.report().appliedIndex ?? -1;
    const isDue = ({ at, index }: WaitingRead) => at === server.id && index <= applied;
    for (const { id, key } of this.#reads.filter(isDue)) {
      this.#checkRead(server, id);
      this.end(id, 'done', server.machine.get(key));
    }
    this.#reads = this.#reads.filter(read => !isDue(read));
  }

  /** A read shows at least what had been answered before it was asked (§6.4 of the dissertation). */
  #checkRead({ id: at, machine }: Server, read: number): void {
    const { after, view } = this.#requests[read - 1]!;
    if (machine.index >= after) return;
    const message = `S${at} answers ${view.text} without entry ${after}, which was answered before`;
    this.#tell({ property: 'Linearizable Reads', server: `S${at}`, message });
  }

  /** What has its place in a log that ends at `last`, and a client still waits for. */
  accepted(last: LogIndex): RequestView | null {
    const isWaiting = ({ view, place }: Request) =>
      view.state === 'waiting' && place !== null && place.index <= last;
    return this.#requests.find(isWaiting)?.view ?? null;
  }

  /** Requests that wait for this server end with an unknown outcome. */
  crashed(id: NodeId): void {
    for (const { view } of this.#waitingAt(id)) this.end(view.id, 'unknown', '');
    this.#reads = this.#reads.filter(({ at }) => at !== id);
  }

  #share(): void {
    this.#views = this.#requests
      .map(({ view }) => view)
      .filter(({ id, state }) => state === 'lost' || id > this.#requests.length - RECENT)
      .slice(-VIEWS_MAX);
  }
}
