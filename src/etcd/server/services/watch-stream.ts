// One stream of the Watch service, which multiplexes watches by id. Clients depend on the message order: nothing is
// sent for a watch before `created` or after `canceled`, and no header revision is ahead of unsent events, because
// clients resume from the last revision they saw.
//
// Events for a slow reader wait in the watch's bounded queue. Beyond that, they are read from the store's history.

import { type ErrorStatus, etcdErrors, watchCancelReasons } from '../../api/errors.ts';
import { toBytes } from '../../api/proto-writer.ts';
import type { WatchResult } from '../../api/results.ts';
import { encodeWatchResult } from '../../api/results-codec.ts';
import { type WatchCreateRequest, WatchFilter } from '../../api/watch.ts';
import { decodeWatchRequest } from '../../api/watch-request-codec.ts';
import type { StreamCall } from '../../grpc/calls.ts';
import { type StatusCode, statusName } from '../../grpc/status.ts';
import type { WatchBatch } from '../../kv/watch/hub.ts';
import type { Watcher } from '../../kv/watch/watcher.ts';
import { mayWatch, requires } from '../access/permission-checks.ts';
import { GRPC_OVERHEAD_BYTES } from '../config/config.ts';
import type { Member } from '../member/member.ts';
import type { Caller, Step } from '../scheduling/request-scheduler.ts';
import { responseBytesMax } from './answer-steps.ts';
import { LargeBatchSender } from './large-batch-sender.ts';
import { permittedMessages } from './permitted.ts';

/** Whole revisions up to about this much are sent in one message to a watch that catches up. */
const MESSAGE_EVENTS_MAX = 1000;
const MESSAGE_BYTES_MAX = 256 * 1024;
/** The event limit per message with prevKv, because each previous value may be as large as a request. */
const MESSAGE_PREVIOUS_MAX = 16;
/** The messages sent per scheduler step. */
const STEP_MESSAGES = 32;
/** A batch up to this size without previous values is only copied, and counts as a fraction of a message. */
const SMALL_BATCH_BYTES = 4096;
const SMALL_BATCH_WEIGHT = 0.25;
/** The watch id of a progress notification for the whole stream. No watch has this id. */
const WHOLE_STREAM = -1;
/** The memory of an idle watch. All watches together may use a quarter of the heap. */
const WATCH_BYTES = 2048;
/** With this many requests that wait to be handled, the stream is paused until half of them are done. */
const UNHANDLED_MAX = 2000;

interface Watch {
  readonly id: number;
  /** The id as an encoded field of a response. */
  readonly idField: Uint8Array;
  readonly request: WatchCreateRequest;
  readonly watcher: Watcher;
  /** Whether events were sent since the last progress notification. */
  hasSentEvents: boolean;
  /**
   * Whether the client was told that compaction ended the watch. It may still cancel the watch, and gets a response.
   */
  isOver: boolean;
}

export class WatchStream implements Caller {
  readonly asksForLeader: boolean;
  readonly #member: Member;
  readonly #call: StreamCall;
  readonly #ended: (stream: WatchStream) => void;
  readonly #watches = new Map<number, Watch>();
  /** The watches with something to send, in round-robin order. */
  readonly #waiting = new Set<Watch>();
  /** The large batch being sent for the first waiting watch, if any. */
  #largeBatch: LargeBatchSender | null = null;
  /** Responses deferred until a revision's last fragment is sent, because clients join consecutive messages. */
  readonly #afterFragments: Uint8Array[] = [];
  #nextId = 0;
  /** The account settings against which the watches were last authorized. */
  #checked: object | null = null;
  #isScheduled = false;
  /** True while the client is not reading fast enough. */
  #isBlocked = false;
  #isProgressAsked = false;
  #unhandled = 0;
  #isPaused = false;

  constructor(
    member: Member,
    call: StreamCall,
    how: { readonly asksForLeader: boolean; readonly ended: (stream: WatchStream) => void },
  ) {
    this.#member = member;
    this.#call = call;
    this.asksForLeader = how.asksForLeader;
    this.#ended = how.ended;
    const handle = permittedMessages(member, call, requires.watch, (message, refusal) => {
      this.#unhandled -= 1;
      this.#received(message, refusal);
      this.#updateFlow();
    });
    call.onMessage = message => {
      this.#unhandled += 1;
      handle(message);
      this.#updateFlow();
    };
    call.onDrain = () => this.#drained();
    call.onCancel = () => this.#release();
    call.sendHeaders();
  }

  get isHeldUp(): boolean {
    return this.#call.connection.isHeldUp;
  }

  end({ code, text }: ErrorStatus): void {
    this.#release();
    this.#call.end(code as StatusCode, text);
  }

  /** Ends the watches whose keys the caller may not read any more. */
  checkRights(): void {
    const { callers, kv } = this.#member;
    if (!callers.isAuthEnabled || this.#checked === callers.accounts.settings || kv.isClosed)
      return;
    this.#checked = callers.accounts.settings;
    const rights = callers.rightsOf(this.#call)!;
    const denial = rights.user === '' ? etcdErrors.userEmpty : etcdErrors.permissionDenied;
    for (const watch of this.#watches.values())
      if (!mayWatch(rights, watch.request)) this.#cancelWithReason(watch, reasonOf(denial));
  }

  /**
   * Sends a progress notification to each watch that requested it, is up to date, and has been idle since the last one.
   */
  notifyProgress(): void {
    for (const watch of this.#watches.values()) {
      const { hasSentEvents, request, watcher, id } = watch;
      watch.hasSentEvents = false;
      const isQuiet = !hasSentEvents && !this.#waiting.has(watch) && !this.#isBlocked;
      if (!isQuiet || !request.progressNotify) continue;
      const revision = this.#member.watches.progress([watcher]);
      if (revision !== null) this.#send(revision, { watchId: id });
    }
  }

  // -------------------------------------------------------------------------- requests

  #received(message: Uint8Array, denial: ErrorStatus | null): void {
    const request = decodeWatchRequest(message);
    if (request?.kind === 'create') this.#create(request.create, denial);
    else if (request?.kind === 'cancel') this.#cancel(request.cancel.watchId);
    else if (request?.kind === 'progress') this.#askProgress();
  }

  #create(request: WatchCreateRequest, denial: ErrorStatus | null): void {
    const refusal = denial === null ? this.#refusalOf(request) : reasonOf(denial);
    if (refusal !== null) return this.#refuse(refusal);
    const { filters } = request;
    const options = {
      ...request,
      noPut: filters.includes(WatchFilter.NOPUT),
      noDelete: filters.includes(WatchFilter.NODELETE),
    };
    let watch: Watch | null = null;
    const watcher = this.#member.watches.create(options, () => {
      if (watch !== null) this.#onEvents(watch);
    });
    if (watcher === null) return this.#refuse(watchCancelReasons.emptyRange);
    if (this.#isTaken(request.watchId)) {
      this.#member.watches.cancel(watcher);
      return this.#refuse(watchCancelReasons.duplicateId);
    }
    const id = request.watchId === 0 ? this.#freeId() : request.watchId;
    // Without the copy, each watch could keep a whole slab of the encoder in memory.
    const idField = toBytes(encodeWatchResult, resultOf(id)).slice();
    watch = { id, idField, request, watcher, hasSentEvents: false, isOver: false };
    this.#watches.set(id, watch);
    this.#call.connection.holdPending(keyBytesOf(request));
    this.#send(watcher.createdAt, { watchId: id, created: true });
    if (watcher.state === 'ended') this.#onEvents(watch);
  }

  /** Returns why a watch can't be created, in etcd's order. An empty range and a duplicate id are checked later. */
  #refusalOf({ startRevision }: WatchCreateRequest): string | null {
    if (startRevision < 0) return watchCancelReasons.compacted;
    const watchesMax = Math.floor(this.#member.host.heapBytes / 4 / WATCH_BYTES);
    return this.#member.watches.size >= watchesMax ? watchCancelReasons.tooMany : null;
  }

  #isTaken(id: number): boolean {
    return id === WHOLE_STREAM || (id !== 0 && this.#watches.has(id));
  }

  #refuse(cancelReason: string): void {
    const verdict = { watchId: WHOLE_STREAM, created: true, canceled: true, cancelReason };
    this.#send(this.#member.watches.revision, verdict);
  }

  /** Allocates a watch id, counting up from 0. Ids are never reused. */
  #freeId(): number {
    while (this.#watches.has(this.#nextId)) this.#nextId += 1;
    return this.#nextId++;
  }

  #cancel(id: number): void {
    const watch = this.#watches.get(id);
    if (watch === undefined) return;
    this.#forget(watch);
    this.#send(this.#member.watches.revision, { watchId: id, canceled: true });
  }

  #forget(watch: Watch): void {
    const [first] = this.#waiting;
    if (watch === first) this.#endLargeBatch();
    this.#watches.delete(watch.id);
    this.#waiting.delete(watch);
    this.#endWatch(watch);
  }

  #endWatch({ watcher, request }: Watch): void {
    this.#member.watches.cancel(watcher);
    this.#call.connection.holdPending(-keyBytesOf(request));
  }

  /** Handles a progress request. It is answered after all pending events are sent. */
  #askProgress(): void {
    this.#isProgressAsked = true;
    if (this.#waiting.size === 0) this.#answerProgress();
  }

  /** Sends no response if any watch is still behind. Clients then ask again. */
  #answerProgress(): void {
    this.#isProgressAsked = false;
    if (this.#watches.size === 0) return;
    const watchers = [...this.#watches.values()].map(({ watcher }) => watcher);
    const revision = this.#member.watches.progress(watchers);
    if (revision !== null) this.#send(revision, { watchId: WHOLE_STREAM });
  }

  // -------------------------------------------------------------------------- events

  /** Called while the store applies a batch, so sending is deferred until the batch ends. */
  #onEvents(watch: Watch): void {
    this.#waiting.add(watch);
    this.#schedule();
  }

  #schedule(): void {
    if (this.#isScheduled || this.#isBlocked) return;
    this.#isScheduled = true;
    queueMicrotask(() => this.#member.work.runJob(this, this.#sendSome));
  }

  readonly #sendSome: Step = () => {
    this.checkRights();
    let messages = 0;
    for (const watch of this.#waiting) {
      if (messages >= STEP_MESSAGES || this.#isBlocked) break;
      messages += this.#largeBatch === null ? this.#sendNext(watch) : 1;
      if (this.#largeBatch === null) continue;
      if (!this.#largeBatch.step()) break;
      this.#endLargeBatch();
      if (this.#watches.get(watch.id) === watch) this.#requeue(watch);
    }
    if (this.#waiting.size > 0 && !this.#isBlocked) return this.#sendSome;
    this.#isScheduled = false;
    if (this.#isProgressAsked && !this.#isBlocked) this.#answerProgress();
    return null;
  };

  /** Returns how much of STEP_MESSAGES it has used. */
  #sendNext(watch: Watch): number {
    const { watcher, request } = watch;
    const eventsMax = request.prevKv ? MESSAGE_PREVIOUS_MAX : MESSAGE_EVENTS_MAX;
    const batch = this.#member.watches.take(watcher, eventsMax, MESSAGE_BYTES_MAX);
    if (batch === null) {
      this.#stopWaiting(watch);
      return 1;
    }
    watch.hasSentEvents = true;
    if (batch.events.length > eventsMax || this.#mayNeedFragments(request, batch))
      this.#largeBatch = this.#largeBatchSender(watch, batch);
    else this.#sendBatch(watch, batch);
    return request.prevKv || batch.bytes > SMALL_BATCH_BYTES ? 1 : SMALL_BATCH_WEIGHT;
  }

  /** The header and the events are encoded once for all watches, so a message only joins encoded fields. */
  #sendBatch(watch: Watch, { revision, events }: WatchBatch): void {
    this.#requeue(watch);
    const fields = [this.#member.replies.header(revision), watch.idField];
    for (let i = 0; i < events.length; i++) fields.push(events[i]!.record);
    if (!this.#call.sendJoined(fields)) this.#block();
  }

  /** Removes a watch without events from the queue, and reports if compaction has ended it. */
  #stopWaiting(watch: Watch): void {
    const { watcher, id } = watch;
    this.#waiting.delete(watch);
    if (watcher.state !== 'ended' || watch.isOver) return;
    watch.isOver = true;
    // Send revision 0, so that the client does not assume it has seen all events up to the header's revision.
    this.#send(0, { watchId: id, canceled: true, compactRevision: watcher.compactRevision });
  }

  /** Whether the batch may need fragments. With prevKv its encoded size is not known yet. */
  #mayNeedFragments({ fragment, prevKv }: WatchCreateRequest, { bytes }: WatchBatch): boolean {
    return fragment && (prevKv || bytes > this.#fragmentBytes);
  }

  /**
   * Moves the watch to the back of the queue if it needs another turn: to send more, to report its end, or to resume.
   */
  #requeue(watch: Watch): void {
    const { isDrained, state } = watch.watcher;
    this.#waiting.delete(watch);
    if (!isDrained || state === 'ended' || state === 'full') this.#waiting.add(watch);
  }

  #largeBatchSender(watch: Watch, batch: WatchBatch): LargeBatchSender {
    const { id, request } = watch;
    const { replies } = this.#member;
    return new LargeBatchSender({
      batch,
      connection: this.#call.connection,
      release: this.#member.watches.keep(batch),
      partBytesMax: request.fragment ? this.#fragmentBytes : responseBytesMax(this.#member.host),
      send: (records, isLast) => {
        if (!isLast && !request.fragment)
          return this.#cancelWithReason(watch, watchCancelReasons.tooLarge);
        const what = { ...resultOf(id), fragment: !isLast };
        const send = (message: Uint8Array) => this.#sendMessage(message);
        return replies.fieldSteps(batch.revision, records, encodeWatchResult, what, send);
      },
    });
  }

  #cancelWithReason(watch: Watch, cancelReason: string): null {
    this.#forget(watch);
    this.#send(0, { watchId: watch.id, canceled: true, cancelReason });
    return null;
  }

  #endLargeBatch(): void {
    this.#largeBatch?.drop();
    this.#largeBatch = null;
    for (const message of this.#afterFragments.splice(0)) this.#sendMessage(message);
  }

  /** The size above which messages are split, for clients that accept fragments. */
  get #fragmentBytes(): number {
    return this.#member.config.maxRequestBytes + GRPC_OVERHEAD_BYTES;
  }

  #send(revision: number, what: Partial<WatchResult> & { readonly watchId: number }): void {
    const result = { ...resultOf(what.watchId), ...what };
    const message = this.#member.replies.message(revision, encodeWatchResult, result);
    if (this.#largeBatch?.isFragmenting) this.#afterFragments.push(message);
    else this.#sendMessage(message);
  }

  #sendMessage(message: Uint8Array): void {
    if (!this.#call.send(message)) this.#block();
  }

  #block(): void {
    this.#isBlocked = true;
    this.#updateFlow();
  }

  /** Stops reading requests while too many wait, and while the client reads no responses, because each request gets one. */
  #updateFlow(): void {
    const max = this.#isPaused ? UNHANDLED_MAX / 2 : UNHANDLED_MAX;
    const isTooMuch = this.#isBlocked || this.#unhandled >= max;
    if (isTooMuch === this.#isPaused) return;
    this.#isPaused = isTooMuch;
    if (isTooMuch) this.#call.pause();
    else this.#call.resume();
  }

  #drained(): void {
    if (!this.#isBlocked) return;
    this.#isBlocked = false;
    this.#updateFlow();
    if (this.#waiting.size > 0 || this.#isProgressAsked) this.#schedule();
  }

  #release(): void {
    this.#endLargeBatch();
    for (const watch of this.#watches.values()) this.#endWatch(watch);
    this.#watches.clear();
    this.#waiting.clear();
    this.#ended(this);
  }
}

/** The memory of a watch's keys, which can be as large as a request. The index of watches has a copy of them. */
function keyBytesOf({ key, rangeEnd }: WatchCreateRequest): number {
  return 2 * (key.length + rangeEnd.length);
}

/** As Go prints an error of gRPC: its client signs in again when it reads such a text. */
function reasonOf({ code, text }: ErrorStatus): string {
  return `rpc error: code = ${statusName(code)} desc = ${text}`;
}

function resultOf(watchId: number): WatchResult {
  return {
    watchId,
    created: false,
    canceled: false,
    compactRevision: 0,
    cancelReason: '',
    fragment: false,
  };
}
