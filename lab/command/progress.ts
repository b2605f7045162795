// The event that the worker is running, in shared memory. The main thread can read it while the worker is stuck.

import type { Activity, Failure } from '../cluster/failure.ts';

const KINDS = [
  'constructor',
  'timer',
  'start',
  'snapshot',
  'request',
  'reply',
  'lost',
  'apply',
  'operation',
] as const;
const METHODS = ['requestVote', 'appendEntries', 'installSnapshot', 'handle'];
const EVENTS = 0;
const AT_MS = 1;
const SERVER = 2;
const KIND = 3;
const METHOD = 4;
const PEER = 5;
const IN_SERVICE = 6;

export class Progress {
  readonly buffer: SharedArrayBuffer;
  readonly #cells: Int32Array;

  constructor(buffer = new SharedArrayBuffer(4 * (IN_SERVICE + 1))) {
    this.buffer = buffer;
    this.#cells = new Int32Array(buffer);
  }

  get events(): number {
    return Atomics.load(this.#cells, EVENTS);
  }

  get atMs(): number {
    return this.#cells[AT_MS]!;
  }

  begins(server: number, activity: Activity, atMs: number, isInService: boolean): void {
    const cells = this.#cells;
    cells[AT_MS] = atMs;
    cells[SERVER] = server;
    cells[IN_SERVICE] = Number(isInService);
    cells[KIND] = KINDS.indexOf(activity.kind);
    if ('method' in activity) {
      cells[METHOD] = METHODS.indexOf(activity.method);
      cells[PEER] = activity.peer;
    }
    Atomics.add(cells, EVENTS, 1);
  }

  /** Returns the failure for an event that does not end. */
  endlessLoop(): Failure {
    const cells = this.#cells;
    const kind = KINDS[cells[KIND]!]!;
    const method = METHODS[cells[METHOD]!]!;
    const activity = { kind, method, peer: cells[PEER]!, content: '' };
    const isInService = cells[IN_SERVICE] === 1;
    return { kind: 'endlessLoop', details: {}, server: cells[SERVER]!, activity, isInService };
  }
}
