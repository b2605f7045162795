// One of the two servers: does what a step says, and keeps what it has told its watches.

import type { Event, KeyValue } from '../../../src/etcd/api/common.ts';
import {
  decodeLeaderResponse,
  encodeLeaderRequest,
} from '../../../src/etcd/api/concurrency-codec.ts';
import type { RangeRequest, RangeResponse } from '../../../src/etcd/api/kv.ts';
import {
  decodeRangeResponse,
  decodeRangeStreamResponse,
  emptyPutRequest,
  emptyRangeRequest,
  encodePutRequest,
  encodeRangeRequest,
} from '../../../src/etcd/api/kv-codec.ts';
import {
  decodeLeaseKeepAliveResponse,
  encodeLeaseKeepAliveRequest,
} from '../../../src/etcd/api/lease-codec.ts';
import { methods } from '../../../src/etcd/api/methods.ts';
import { toBytes } from '../../../src/etcd/api/proto-writer.ts';
import type {
  WatchCreateRequest,
  WatchRequest,
  WatchResponse,
} from '../../../src/etcd/api/watch.ts';
import { decodeWatchResponse } from '../../../src/etcd/api/watch-codec.ts';
import { encodeWatchRequest } from '../../../src/etcd/api/watch-request-codec.ts';
import type { ClientCall, ClientStream } from '../../../src/etcd/grpc/calls.ts';
import { GrpcChannel } from '../../../src/etcd/grpc/client/channel.ts';
import { type RawAnswer, RawClient } from '../process-raw.ts';
import { until } from '../process-wait.ts';
import { comparable } from './comparable.ts';
import { latin } from './random-requests.ts';
import { type Call, type Step, show } from './steps.ts';

const ANSWER_MS_MAX = 8000;

interface Waiting {
  readonly call: ClientCall;
  /** The revision of its place; 0 when it had none, because it was refused. */
  readonly revision: number;
  answer: string | null;
}

export class Server {
  readonly name: string;
  readonly #client: RawClient;
  readonly #channel: GrpcChannel;
  readonly #watch: ClientStream;
  /** What each watch was told, and under -1 what was refused. */
  readonly told = new Map<number, string[]>();
  readonly waiting = new Map<string, Waiting>();
  /** First revisions of the watches, by their keys in `told`. */
  readonly #starts = new Map<number, number>();
  #asked: WatchCreateRequest | null = null;
  #created = 0;
  #progress = 0;

  constructor(name: string, endpoint: string) {
    this.name = name;
    this.#client = new RawClient(endpoint);
    this.#channel = GrpcChannel.connect(endpoint);
    this.#watch = this.#channel.stream(methods.watch.watch.path);
    this.#watch.onMessage = message => this.#heard(decodeWatchResponse(message));
  }

  close(): void {
    this.#client.close();
    this.#channel.close();
  }

  async perform(step: Step): Promise<string> {
    switch (step.kind) {
      case 'call':
        return comparable(step.call, await this.#client.call(step.call.path, step.call.message));
      case 'enter':
        return this.#enter(step.key, step.call);
      case 'leave':
        return this.#leave(step.key);
      case 'watch':
        this.#asked = step.create;
        return this.#create({ kind: 'create', create: step.create });
      case 'unwatch':
        this.#send({ kind: 'cancel', cancel: { watchId: step.id } });
        return '';
      case 'keepAlive':
        return this.#keepAlive(step.ids);
      case 'stream':
        return this.#stream(step.request);
      case 'observe':
        return this.#observe(step.name);
    }
  }

  async revision(): Promise<number> {
    return (await this.#range('\0', 0)).header!.revision;
  }

  /** Answers that wait for others end here if it is their turn. */
  async settle(): Promise<string> {
    for (const [key, waiting] of this.waiting) {
      const [name] = key.split('/') as [string];
      const before = await this.#range(`${name}/`, waiting.revision - 1);
      if (before.kvs.length > 0) continue;
      await until(`${this.name} answers ${key}`, () => waiting.answer !== null, ANSWER_MS_MAX);
    }
    return show([...this.waiting].map(([key, { answer }]) => [key, answer]));
  }

  forgetAnswered(): void {
    for (const [key, { answer }] of this.waiting) if (answer !== null) this.waiting.delete(key);
  }

  /** Resolves when all that has happened was told, if the server keeps its promises of progress. */
  async caughtUp(): Promise<void> {
    const revision = await this.revision();
    const seen = this.#progress;
    // One that begins in the future holds back all progress, too.
    const isLate = () => this.#open().some(id => this.#starts.get(id)! > revision);
    const isAnswered = () => {
      this.cancelCompacted();
      if (this.#open().length === 0 || isLate()) return true;
      if (this.#progress === seen) this.#send({ kind: 'progress' });
      return this.#progress > seen;
    };
    await until(`${this.name} tells of progress`, isAnswered, ANSWER_MS_MAX);
  }

  /** A watch that a compaction has ended holds back all progress until its client cancels it too. */
  cancelCompacted(): void {
    for (const [watchId, lines] of this.told) {
      if (!isCompacted(lines)) continue;
      lines.push('cancelled by the client');
      this.#send({ kind: 'cancel', cancel: { watchId } });
    }
  }

  #open(): number[] {
    return [...this.told].filter(([, lines]) => !isOver(lines)).map(([id]) => id);
  }

  #send(request: WatchRequest): void {
    this.#watch.send(toBytes(encodeWatchRequest, request));
  }

  async #create(request: WatchRequest): Promise<string> {
    const created = this.#created;
    this.#send(request);
    await until(`${this.name} creates a watch`, () => this.#created > created, ANSWER_MS_MAX);
    return '';
  }

  #heard(response: WatchResponse): void {
    const { watchId, created, canceled, compactRevision, cancelReason, header, events } = response;
    const isProgress = !created && !canceled && events.length === 0;
    if (isProgress) {
      this.#progress += 1;
      return;
    }
    const lines = this.told.get(watchId) ?? [];
    // An id may be used again after its end.
    this.told.set(watchId, lines);
    if (created) {
      this.#created += 1;
      this.#starts.set(watchId, this.#asked!.startRevision);
    }
    if (created || canceled) {
      const asked = created ? this.#asked : null;
      lines.push(show({ asked, created, canceled, compactRevision, cancelReason }));
    }
    for (const event of events) lines.push(showEvent(event, header!.revision));
  }

  /** Kontiki marks a place that is asked for again, and etcd does not (docs/reference/etcd.md). So both get the mark before. */
  async #markPlace(key: string): Promise<void> {
    if ((await this.#get(key))?.version !== 1) return;
    const request = { ...emptyPutRequest(), key: latin(key), ignoreValue: true, ignoreLease: true };
    await this.#client.call(methods.kv.put.path, toBytes(encodePutRequest, request));
  }

  async #enter(key: string, call: Call): Promise<string> {
    await this.#markPlace(key);
    let answer: string | null = null;
    const done = (raw: RawAnswer) => {
      answer = comparable(call, raw);
      const waiting = this.waiting.get(key);
      if (waiting !== undefined) waiting.answer = answer;
    };
    const running = this.#channel.unary(call.path, call.message, null, (error, message) => {
      if (message === null) done({ code: error!.code, text: error!.message });
      else done({ code: 0, message });
    });
    const inLine = async () => answer !== null || (await this.#get(key)) !== null;
    await until(`${this.name} has ${key} in line`, inLine, ANSWER_MS_MAX);
    const place = await this.#get(key);
    if (place === null) return answer ?? 'left the line by itself';
    this.waiting.set(key, { call: running, revision: place.createRevision, answer });
    return '';
  }

  async #leave(key: string): Promise<string> {
    this.waiting.get(key)!.call.cancel();
    this.waiting.delete(key);
    const isGone = async () => (await this.#get(key)) === null;
    await until(`${this.name} lets ${key} go`, isGone, ANSWER_MS_MAX);
    return '';
  }

  #keepAlive(ids: readonly bigint[]): Promise<string> {
    const stream = this.#channel.stream(methods.lease.keepAlive.path, {
      deadlineMs: ANSWER_MS_MAX,
    });
    const answers: string[] = [];
    stream.onMessage = message => {
      const { id, ttl, header } = decodeLeaseKeepAliveResponse(message);
      answers.push(show({ id, ttl, at: header!.revision }));
    };
    for (const id of ids) stream.send(toBytes(encodeLeaseKeepAliveRequest, { id }));
    stream.halfClose();
    return new Promise(resolve => {
      stream.onEnd = error => resolve(`${answers.join()} ${error?.message ?? 'OK'}`);
    });
  }

  /** All chunks together; only the last of them has a header. */
  #stream(request: RangeRequest): Promise<string> {
    const stream = this.#channel.stream(methods.kv.rangeStream.path);
    const chunks: (RangeResponse | null)[] = [];
    stream.onMessage = message => chunks.push(decodeRangeStreamResponse(message).rangeResponse);
    stream.send(toBytes(encodeRangeRequest, request));
    stream.halfClose();
    return new Promise(resolve => {
      stream.onEnd = error => {
        const kvs = chunks.flatMap(chunk => chunk?.kvs ?? []);
        // Since 3.7 etcd leaves out the leases as well as the values.
        if (request.keysOnly) for (const kv of kvs) kv.lease = 0n;
        const { count, more, header } = chunks.at(-1) ?? {};
        const headers = chunks.filter(chunk => chunk?.header).length;
        resolve(show({ kvs, count, more, at: header?.revision, headers, error: error?.message }));
      };
    });
  }

  /** The first thing that an observer hears; nothing where nobody leads. */
  async #observe(name: string): Promise<string> {
    const { kvs } = await this.#range(`${name}/`, 0);
    if (kvs.length === 0) return 'nobody leads';
    const stream = this.#channel.stream(methods.election.observe.path);
    stream.send(toBytes(encodeLeaderRequest, { name: latin(name) }));
    stream.halfClose();
    const heard = await new Promise<string>(resolve => {
      stream.onMessage = message => resolve(show(decodeLeaderResponse(message).kv));
      stream.onEnd = error => resolve(String(error?.message));
    });
    stream.cancel();
    return heard;
  }

  async #get(key: string): Promise<KeyValue | null> {
    const request = { ...emptyRangeRequest(), key: latin(key) };
    const answer = await this.#client.call(
      methods.kv.range.path,
      toBytes(encodeRangeRequest, request),
    );
    if (!('message' in answer)) throw new Error(answer.text);
    return decodeRangeResponse(answer.message).kvs[0] ?? null;
  }

  async #range(prefix: string, maxCreateRevision: number) {
    const rangeEnd = latin(`${prefix.slice(0, -1)}0`);
    const request = { ...emptyRangeRequest(), key: latin(prefix), rangeEnd, maxCreateRevision };
    const answer = await this.#client.call(
      methods.kv.range.path,
      toBytes(encodeRangeRequest, request),
    );
    if (!('message' in answer)) throw new Error(answer.text);
    return decodeRangeResponse(answer.message);
  }
}

/** Cancelled, by whomever: it is told nothing more. */
export function isOver(lines: readonly string[]): boolean {
  return lines.at(-1)?.includes('"canceled":true') ?? false;
}

function isCompacted(lines: readonly string[]): boolean {
  return isOver(lines) && !lines.at(-1)!.includes('"compactRevision":0');
}

function showEvent({ type, kv, prevKv }: Event, revision: number): string {
  const isEarly = revision < kv!.modRevision ? ' IN A HEADER THAT IS TOO OLD' : '';
  return `${type === 0 ? 'put' : 'delete'} ${show([kv, prevKv])}${isEarly}`;
}
