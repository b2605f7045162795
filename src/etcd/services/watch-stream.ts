// One stream of the Watch service: many watches, told apart by their ids. The order in which things are
// said is sacred to its clients: nothing of a watch before it is `created`, nothing after `canceled`,
// and no header ahead of changes that have not been sent, for they go on after the last one they saw.
//
// What waits for a reader that is slow stays in the watch's own queue, which is bounded, and beyond it in
// the history of the store.

import { getHeapStatistics } from 'node:v8';
import { type ErrorStatus, etcdErrors, watchCancelReasons } from '../../api/errors.ts';
import type { WatchResult } from '../../api/results.ts';
import { encodeWatchResult } from '../../api/results-codec.ts';
import { type WatchCreateRequest, WatchFilter } from '../../api/watch.ts';
import { decodeWatchRequest } from '../../api/watch-request-codec.ts';
import type { StreamCall } from '../../grpc/calls.ts';
import { type StatusCode, statusName } from '../../grpc/status.ts';
import type { WatchBatch } from '../../kv/watch/hub.ts';
import type { Watcher } from '../../kv/watch/watcher.ts';
import { mayWatch, needs } from '../access/needs.ts';
import { GRPC_OVERHEAD_BYTES } from '../config/config.ts';
import type { Member } from '../member/member.ts';
import type { Caller, Step } from '../scheduling/request-scheduler.ts';
import { LongNews } from './long-news.ts';
import { permittedMessages } from './permitted.ts';

/** Whole revisions up to about this much are sent in one message to a watch that catches up. */
const MESSAGE_EVENTS_MAX = 1000;
const MESSAGE_BYTES_MAX = 256 * 1024;
/** What was before each event may be as long as a request. */
const MESSAGE_PREVIOUS_MAX = 16;
/** One revision is one message, for clients that can't put parts together. */
const REVISION_BYTES_MAX = Math.min(256 * 1024 * 1024, getHeapStatistics().heap_size_limit / 8);
/** Messages between two looks at the clock. */
const STEP_MESSAGES = 32;
/** Of progress that is told for all watches together; no watch has it. */
const WHOLE_STREAM = -1;
/** What a watch without events costs in memory, and the share of the heap that all may take. */
const WATCH_BYTES = 2048;
const WATCHES_MAX = Math.floor(getHeapStatistics().heap_size_limit / 4 / WATCH_BYTES);

interface Watch {
  readonly id: number;
  readonly request: WatchCreateRequest;
  readonly watcher: Watcher;
  /** Something was sent since the last notice of progress. */
  isNews: boolean;
  /** Its end by a compaction was told. The client may still cancel it, and is answered again. */
  isOver: boolean;
}

export class WatchStream implements Caller {
  readonly asksForLeader: boolean;
  readonly #member: Member;
  readonly #call: StreamCall;
  readonly #ended: (stream: WatchStream) => void;
  readonly #watches = new Map<number, Watch>();
  /** Those with something to tell, in the order of their turns. */
  readonly #waiting = new Set<Watch>();
  /** What the first of them is being told, when that takes long. */
  #long: LongNews | null = null;
  /** Answers that wait for the last part of a revision: clients put together what comes in a row. */
  readonly #afterParts: Uint8Array[] = [];
  #nextId = 0;
  /** The users and roles by which the watches were last checked. */
  #checked: object | null = null;
  #isScheduled = false;
  /** The client reads more slowly than it is told. */
  #isBlocked = false;
  #isProgressAsked = false;

  constructor(
    member: Member,
    call: StreamCall,
    how: { readonly asksForLeader: boolean; readonly ended: (stream: WatchStream) => void },
  ) {
    this.#member = member;
    this.#call = call;
    this.asksForLeader = how.asksForLeader;
    this.#ended = how.ended;
    call.onMessage = permittedMessages(member, call, needs.watch, (message, refusal) =>
      this.#received(message, refusal),
    );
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
    if (!callers.areChecked || this.#checked === callers.accounts.settings || kv.isClosed) return;
    this.#checked = callers.accounts.settings;
    const rights = callers.rightsOf(this.#call)!;
    const denial = rights.user === '' ? etcdErrors.userEmpty : etcdErrors.permissionDenied;
    for (const watch of this.#watches.values())
      if (!mayWatch(rights, watch.request)) this.#giveUp(watch, reasonOf(denial));
  }

  /** To each watch that asks for it, lacks nothing and was told nothing since the last time. */
  notifyProgress(): void {
    for (const watch of this.#watches.values()) {
      const { isNews, request, watcher, id } = watch;
      watch.isNews = false;
      const isQuiet = !isNews && !this.#waiting.has(watch) && !this.#isBlocked;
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
      if (watch !== null) this.#hasNews(watch);
    });
    if (watcher === null) return this.#refuse(watchCancelReasons.emptyRange);
    if (this.#isTaken(request.watchId)) {
      this.#member.watches.cancel(watcher);
      return this.#refuse(watchCancelReasons.duplicateId);
    }
    const id = request.watchId === 0 ? this.#freeId() : request.watchId;
    watch = { id, request, watcher, isNews: false, isOver: false };
    this.#watches.set(id, watch);
    this.#send(watcher.createdAt, { watchId: id, created: true });
    if (watcher.state === 'ended') this.#hasNews(watch);
  }

  /** Of several reasons the one that etcd names: an empty range and a taken id come after these. */
  #refusalOf({ startRevision }: WatchCreateRequest): string | null {
    if (startRevision < 0) return watchCancelReasons.compacted;
    return this.#member.watches.size >= WATCHES_MAX ? watchCancelReasons.tooMany : null;
  }

  #isTaken(id: number): boolean {
    return id === WHOLE_STREAM || (id !== 0 && this.#watches.has(id));
  }

  #refuse(cancelReason: string): void {
    const verdict = { watchId: WHOLE_STREAM, created: true, canceled: true, cancelReason };
    this.#send(this.#member.watches.revision, verdict);
  }

  /** From 0 upwards; one that was used is never given again. */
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
    if (watch === first) this.#endLong();
    this.#watches.delete(watch.id);
    this.#waiting.delete(watch);
    this.#member.watches.cancel(watch.watcher);
  }

  /** Answered after all that waits to be told. */
  #askProgress(): void {
    this.#isProgressAsked = true;
    if (this.#waiting.size === 0) this.#answerProgress();
  }

  /** Silence means that some watch still lacks something; clients ask again. */
  #answerProgress(): void {
    this.#isProgressAsked = false;
    if (this.#watches.size === 0) return;
    const watchers = [...this.#watches.values()].map(({ watcher }) => watcher);
    const revision = this.#member.watches.progress(watchers);
    if (revision !== null) this.#send(revision, { watchId: WHOLE_STREAM });
  }

  // -------------------------------------------------------------------------- news

  /** Called in the middle of a batch of the store: nothing is sent before its end. */
  #hasNews(watch: Watch): void {
    this.#waiting.add(watch);
    this.#schedule();
  }

  #schedule(): void {
    if (this.#isScheduled || this.#isBlocked) return;
    this.#isScheduled = true;
    queueMicrotask(() => this.#member.work.goOn(this, this.#tellSome));
  }

  readonly #tellSome: Step = () => {
    this.checkRights();
    for (let i = 0; i < STEP_MESSAGES && !this.#isBlocked; i++) {
      const [watch] = this.#waiting;
      if (watch === undefined) break;
      if (this.#long === null) this.#tell(watch);
      if (this.#long === null) continue;
      if (!this.#long.step()) break;
      this.#endLong();
      if (this.#watches.get(watch.id) === watch) this.#passTurn(watch);
    }
    if (this.#waiting.size > 0 && !this.#isBlocked) return this.#tellSome;
    this.#isScheduled = false;
    if (this.#isProgressAsked && !this.#isBlocked) this.#answerProgress();
    return null;
  };

  #tell(watch: Watch): void {
    const { watcher, id, request } = watch;
    const eventsMax = request.prevKv ? MESSAGE_PREVIOUS_MAX : MESSAGE_EVENTS_MAX;
    const batch = this.#member.watches.take(watcher, eventsMax, MESSAGE_BYTES_MAX);
    if (batch !== null) {
      watch.isNews = true;
      if (batch.events.length > eventsMax || this.#mayNeedParts(request, batch)) {
        this.#long = this.#longNews(watch, batch);
        return;
      }
      this.#passTurn(watch);
      const eventRecords = batch.events.map(event => event.record);
      return this.#send(batch.revision, { watchId: id, eventRecords });
    }
    this.#waiting.delete(watch);
    if (watcher.state !== 'ended' || watch.isOver) return;
    watch.isOver = true;
    // Without a revision: a client must not take it for one up to which it knows everything.
    this.#send(0, { watchId: id, canceled: true, compactRevision: watcher.compactRevision });
  }

  /** Nobody knows how long it is with what was before. */
  #mayNeedParts({ fragment, prevKv }: WatchCreateRequest, { bytes }: WatchBatch): boolean {
    return fragment && (prevKv || bytes > this.#fragmentBytes);
  }

  /** Behind the others, if there is more to tell it, or to say that it has taken everything. */
  #passTurn(watch: Watch): void {
    const { isDrained, state } = watch.watcher;
    this.#waiting.delete(watch);
    if (!isDrained || state === 'ended' || state === 'full') this.#waiting.add(watch);
  }

  #longNews(watch: Watch, batch: WatchBatch): LongNews {
    const { id, request } = watch;
    const { replies } = this.#member;
    return new LongNews({
      batch,
      connection: this.#call.connection,
      letGo: this.#member.watches.keep(batch),
      partBytesMax: request.fragment ? this.#fragmentBytes : REVISION_BYTES_MAX,
      send: (records, isLast) => {
        if (!isLast && !request.fragment) return this.#giveUp(watch, watchCancelReasons.tooLarge);
        const what = { ...NOTHING, watchId: id, fragment: !isLast };
        const send = (message: Uint8Array) => this.#sendMessage(message);
        return replies.fieldSteps(batch.revision, records, encodeWatchResult, what, send);
      },
    });
  }

  #giveUp(watch: Watch, cancelReason: string): null {
    this.#forget(watch);
    this.#send(0, { watchId: watch.id, canceled: true, cancelReason });
    return null;
  }

  #endLong(): void {
    this.#long?.drop();
    this.#long = null;
    for (const message of this.#afterParts.splice(0)) this.#sendMessage(message);
  }

  /** Longer messages are cut for clients that can put them together again. */
  get #fragmentBytes(): number {
    return this.#member.config.maxRequestBytes + GRPC_OVERHEAD_BYTES;
  }

  #send(revision: number, what: Partial<WatchResult> & { readonly watchId: number }): void {
    const message = this.#member.replies.message(revision, encodeWatchResult, {
      ...NOTHING,
      ...what,
    });
    if (this.#long?.isInParts) this.#afterParts.push(message);
    else this.#sendMessage(message);
  }

  #sendMessage(message: Uint8Array): void {
    if (this.#call.send(message) || this.#isBlocked) return;
    this.#isBlocked = true;
    // Each request has an answer: a client that reads none may make no more.
    this.#call.pause();
  }

  #drained(): void {
    if (!this.#isBlocked) return;
    this.#isBlocked = false;
    this.#call.resume();
    if (this.#waiting.size > 0 || this.#isProgressAsked) this.#schedule();
  }

  #release(): void {
    this.#endLong();
    for (const { watcher } of this.#watches.values()) this.#member.watches.cancel(watcher);
    this.#watches.clear();
    this.#waiting.clear();
    this.#ended(this);
  }
}

/** As Go prints an error of gRPC: its client signs in again when it reads such a text. */
function reasonOf({ code, text }: ErrorStatus): string {
  return `rpc error: code = ${statusName(code)} desc = ${text}`;
}

const NOTHING: WatchResult = {
  watchId: 0,
  created: false,
  canceled: false,
  compactRevision: 0,
  cancelReason: '',
  fragment: false,
  eventRecords: [],
};
