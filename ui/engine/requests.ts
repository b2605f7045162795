// What clients have asked and were told. A server answers for an entry when it applies it at the place
// and in the term that the leader named; another entry there means that the request is lost.

import type { Ready } from '../../src/core/raft/io.ts';
import type { Entry, LogId, LogIndex, NodeId } from '../../src/core/raft/types.ts';
import type { Broken, RequestView } from './frame.ts';
import type { Server } from './server.ts';

interface Request {
  view: RequestView;
  place: LogId | null;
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
  #answered: LogIndex = 0;
  readonly #tell: (broken: Broken) => void;

  constructor(tell: (broken: Broken) => void) {
    this.#tell = tell;
  }

  get views(): readonly RequestView[] {
    return this.#views;
  }

  /** Returns the request's number, which is also its batch or read. */
  ask(client: string, at: NodeId, text: string): number {
    const id = this.#requests.length + 1;
    this.#requests.push({
      view: { id, client, at, text, state: 'waiting', answer: '' },
      place: null,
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
      else this.#requests[batch - 1]!.place = first;
    }
    for (const { read, index } of reads) {
      const { text } = this.#requests[read - 1]!.view;
      const key = text.replace('get ', '');
      if (index === null) this.end(read, 'refused', 'noLeader');
      else this.#reads.push({ id: read, at: server.id, key, index });
    }
    this.readable(server);
  }

  applied(server: Server, { index, term }: Entry, answer: string): void {
    for (const { view, place } of this.#requests) {
      if (view.state !== 'waiting' || view.at !== server.id || place?.index !== index) continue;
      if (place.term === term) {
        this.#answered = Math.max(this.#answered, index);
        this.end(view.id, 'done', answer);
      } else this.end(view.id, 'lost', '');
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
    for (const { view } of this.#requests) if (view.at === id) this.end(view.id, 'unknown', '');
    this.#reads = this.#reads.filter(({ at }) => at !== id);
  }

  #share(): void {
    this.#views = this.#requests.slice(-12).map(({ view }) => view);
  }
}
