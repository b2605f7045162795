// Makes a user's state machine one that the driver can run: bytes to commands and back, bookkeeping
// beside the state, images of both. It lives in memory, so the log and its snapshots are all that
// survives a restart.

import { KontikiError, messageOf } from '../../base/errors.ts';
import type { Codec } from '../../base/json-codec.ts';
import { Pace } from '../../base/pace.ts';
import { type Fence, LockTable } from '../../duties/locks/lock-table.ts';
import { decodeMaps, encodeLines } from '../../duties/maps/map-image.ts';
import { MapTable } from '../../duties/maps/map-table.ts';
import { ScheduleTable } from '../../duties/schedules/schedule-table.ts';
import type { Entry, LogId, LogIndex, NodeId } from '../../raft/types.ts';
import { ORIGIN } from '../../raft/types.ts';
import type { DriverEvents } from '../../replica/driver/driver-types.ts';
import { HalfAppliedError } from '../../replica/driver/errors.ts';
import type { Machine, NameChanges } from '../../replica/driver/machine.ts';
import type { Audit } from './audit.ts';
import {
  chain,
  type Frame,
  FrameKind,
  foreignImage,
  nameFrames,
  nextFrame,
  readImage,
  takeNames,
  writeImage,
} from './machine-image.ts';
import { type Content, contentOf, type Note, type Written } from './notes.ts';
import { Proof, type ProofParts } from './proof.ts';
import {
  brokenError,
  brokenText,
  isBroken,
  isEverywhere,
  LEFT_OUT_REPLY,
  lockLostReply,
  NOTED_REPLY,
  orderReply,
  promiseError,
  refusalReply,
  resultReply,
  show,
  tookEffect,
  tooNewError,
  undecodableError,
} from './reply.ts';
import {
  type AnyStateMachine,
  type Codecs,
  jsonCodec,
  leavesInParts,
  type StateMachine,
} from './state-machine.ts';

/** Work on a state, or on a part of it, that takes longer in one go is told to its author, once. */
const HELD_MS = 10;
const encoder = new TextEncoder();
const decoder = new TextDecoder();

/** What a machine needs of its node. */
export interface MachineSettings {
  /** How it finds out that it holds everybody up. */
  now(): number;
  /** Lets the event loop turn during long work. */
  readonly endOfTurn?: (run: () => void) => void;
  readonly log: NonNullable<DriverEvents['log']>;
  /** Commands that broke apply(), see Settings. */
  readonly skipCommands?: readonly LogIndex[];
  /** Then the user's machine is held to a Proof. */
  readonly proof?: ProofParts | undefined;
  readonly audit?: Pick<Audit, 'answered' | 'heard' | 'restored' | 'beginAfter'>;
}

/** A new machine's state is encoded after its 1st, 2nd, 4th, ... command, up to this one. */
const TRIALS_MAX = 1024;
/** Followed by a node's id: the version of its state machine. */
const VERSION_PREFIX = 'versions/';
const MAPS = 'maps';
const LINES_A_TURN = 32;
const QUIET: MachineSettings = { now: () => 0, log: () => {} };

export class TypedMachine<M extends AnyStateMachine> implements Machine {
  readonly user: M;
  /** Part of the state, and of its snapshots, that the user's machine knows nothing of. */
  readonly locks = new LockTable();
  readonly maps = new MapTable();
  readonly schedules = new ScheduleTable();
  readonly #command: Codec<unknown>;
  readonly #state: Codec<unknown>;
  readonly #part: Codec<unknown>;
  readonly #result: Codec<unknown>;
  readonly #settings: MachineSettings;
  readonly #skipped: ReadonlySet<LogIndex>;
  readonly #proof: Proof | null;
  readonly #names = new Map<string, Uint8Array>();
  /** The state before the first command; null when it could not be kept. */
  readonly #initial: readonly Frame[] | null;
  /** What commands are refused with on which apply() broke. */
  readonly #broken = new Map<LogIndex, Uint8Array>();
  #applied: LogId = ORIGIN;
  #hasWarned = false;
  /** Commands since the state was empty; too many to matter once it was restored. */
  #answered = 0;

  constructor(user: M, codecs: Codecs<M> = {}, settings: MachineSettings = QUIET) {
    this.user = user;
    this.#settings = settings;
    this.#skipped = new Set(settings.skipCommands);
    this.#result = (codecs.result as Codec<unknown> | undefined) ?? jsonCodec;
    this.#part = (codecs.part as Codec<unknown> | undefined) ?? jsonCodec;
    this.#command = (codecs.command as Codec<unknown> | undefined) ?? jsonCodec;
    this.#state = (codecs.state as Codec<unknown> | undefined) ?? jsonCodec;
    const { proof } = settings;
    this.#proof = proof === undefined ? null : new Proof(proof, this.#state);
    this.#initial = this.#tryInitial();
  }

  get applied(): LogId {
    return this.#applied;
  }

  get durable(): LogId {
    return ORIGIN;
  }

  /** The newest commands that the user's machine knows. */
  get version(): number {
    return this.user.commandVersion ?? 1;
  }

  /** Of another node's machine, as far as it has said so. */
  versionAt(node: NodeId): number {
    const told = this.#names.get(`${VERSION_PREFIX}${node}`);
    return told === undefined ? 1 : Number(decoder.decode(told));
  }

  /** A command in a few words. */
  describe(data: Uint8Array): string {
    return show(this.#command.decode(data));
  }

  /** Returns replies, see reply.ts. */
  apply(commands: readonly Entry[]): Uint8Array[] {
    const replies: Uint8Array[] = [];
    for (let i = 0; i < commands.length; i++) {
      const entry = commands[i]!;
      const content = this.#read(entry);
      replies.push(
        content.note === null ? this.#answer(entry, content) : this.#hear(entry, content.note),
      );
    }
    return replies;
  }

  commit(last: LogId, names: NameChanges): void {
    for (const [name, value] of names) {
      if (value === null) this.#names.delete(name);
      else this.#names.set(name, value);
    }
    this.#applied = last;
  }

  async reset(): Promise<void> {
    await this.restore(ORIGIN, writeImage(this.#initial!));
  }

  async flush(): Promise<LogId> {
    return ORIGIN;
  }

  *bookkeeping(prefix: string): Iterable<[name: string, value: Uint8Array]> {
    const names = [...this.#names.keys()].filter(name => name.startsWith(prefix)).sort();
    for (const name of names) yield [name, this.#names.get(name)!];
  }

  snapshot(): { readonly last: LogId; content(): AsyncIterable<Uint8Array> } {
    const { user } = this;
    this.locks.save(this.#names);
    const maps = this.maps.lines();
    this.schedules.save(this.#names);
    const names = nameFrames([...this.bookkeeping('')]);
    const state = leavesInParts(user)
      ? this.#partFrames(keepable('snapshotParts()', () => user.snapshotParts()[Symbol.iterator]()))
      : [this.#stateFrame(user)];
    return { last: this.#applied, content: () => this.#image(maps, chain(names, state)) };
  }

  async *#image(maps: Iterable<string> | null, rest: Iterable<Frame>): AsyncIterable<Uint8Array> {
    const first = nameFrames(maps === null ? [] : [[MAPS, await encodeLines(maps, this.#pace())]]);
    yield* writeImage(chain(first, rest));
  }

  #pace(): Pace {
    const { now, endOfTurn = run => run() } = this.#settings;
    return new Pace({ now, endOfTurn }, LINES_A_TURN);
  }

  async restore(last: LogId, content: AsyncIterable<Uint8Array>): Promise<void> {
    const frames = readImage(content);
    const { names, frame } = await takeNames(frames);
    const maps = await decodeMaps(names.get(MAPS), this.#pace());
    names.delete(MAPS);
    if (frame.kind === FrameKind.STATE) await this.#restoreWhole(frame, frames);
    else await this.#restoreParts(frame, frames);
    this.#names.clear();
    for (const [name, value] of names) this.#names.set(name, value);
    this.locks.load(names);
    this.maps.load(maps);
    this.schedules.load(names);
    this.#applied = last;
    this.#answered = TRIALS_MAX;
    this.#proof?.forget();
    this.#settings.audit?.restored(last.index);
  }

  async close(): Promise<void> {}

  #read({ index, data }: Entry): Content {
    try {
      return contentOf(data);
    } catch (error) {
      throw undecodableError(error, index);
    }
  }

  #hear(entry: Entry, note: Note): Uint8Array {
    if (note.kind === 'lock') return orderReply(this.locks.apply(entry, note.order));
    if (note.kind === 'map') return orderReply(this.maps.apply(note.order));
    if (note.kind === 'schedule') {
      const isHeld = (fence: Fence) => this.locks.isHeldBy(fence);
      return orderReply(this.schedules.apply(entry, note.order, isHeld));
    }
    if (note.kind === 'version') {
      this.#names.set(`${VERSION_PREFIX}${note.node}`, encoder.encode(String(note.version)));
    }
    this.#settings.audit?.heard(entry.index, note);
    return NOTED_REPLY;
  }

  #answer(entry: Entry, written: Written): Uint8Array {
    const { version, fence } = written;
    if (fence !== null && !this.locks.isHeldBy(fence)) return lockLostReply(fence);
    const { index } = entry;
    const isSkipped = this.#skipped.has(index);
    if (!isSkipped && version > this.version) throw tooNewError(index, version, this.version);
    const known = isSkipped ? LEFT_OUT_REPLY : this.#broken.get(index);
    const reply = known ?? this.#applyOne(entry, written);
    this.#settings.audit?.answered(index, reply);
    if (this.#proof === null) this.#tryState();
    else {
      const describe = () => `the command at index ${index}, ${this.describe(written.command)},`;
      this.#proof.afterCommand(this.user, { index, wasRefused: !tookEffect(reply), describe });
    }
    return reply;
  }

  /** Now rather than after the first 100,000 commands, when a snapshot is needed. */
  #tryState(): void {
    this.#answered += 1;
    const isDoubled = (this.#answered & (this.#answered - 1)) === 0;
    if (this.#answered > TRIALS_MAX || !isDoubled || !('snapshot' in this.user)) return;
    try {
      this.#stateFrame(this.user);
    } catch (error) {
      this.#answered = TRIALS_MAX;
      this.#settings.log('error', `${messageOf(error)} The first snapshot will fail.`);
    }
  }

  #applyOne({ index, term }: Entry, { command: data, trace }: Written): Uint8Array {
    const command = this.#decode(data, index);
    const context = trace === undefined ? { index, term } : { index, term, trace };
    let result: unknown;
    try {
      result = this.user.apply(command as never, context);
    } catch (error) {
      if (isBroken(error)) throw this.#broke(error, index, command);
      return refusalReply(error);
    }
    if (!isPromise(result)) return resultReply(result, this.#result);
    // What it comes to is of no use to anybody; unheard, a rejection would end the process.
    result.then(undefined, () => {});
    throw promiseError(index, command);
  }

  /** The state may hold half of the command: it is built anew without it, as on all nodes. */
  #broke(error: unknown, index: LogIndex, command: unknown): KontikiError {
    const text = brokenText(error, index, command);
    if (this.#initial === null || !isEverywhere(error)) return brokenError(text, index, error);
    this.#broken.set(index, refusalReply(error));
    this.#settings.audit?.beginAfter(index);
    const next =
      'The state is built anew without it, which takes as long as a restart. To refuse a';
    this.#settings.log('error', `${text} ${next} command, throw an Error or a class of your own.`);
    return new HalfAppliedError('MACHINE_FAILED', 'not-applied', text, { cause: error });
  }

  #tryInitial(): readonly Frame[] | null {
    const { user } = this;
    try {
      if (!leavesInParts(user)) return [this.#stateFrame(user)];
      return [...this.#partFrames(user.snapshotParts()[Symbol.iterator]())];
    } catch {
      // Told of at the first command.
      return null;
    }
  }

  #decode(data: Uint8Array, index: LogIndex): unknown {
    try {
      return this.#command.decode(alone(data));
    } catch (error) {
      throw undecodableError(error, index);
    }
  }

  #stateFrame(user: StateMachine<never, unknown, unknown>): Frame {
    const encode = () => keepable('snapshot()', () => this.#state.encode(user.snapshot()));
    return { kind: FrameKind.STATE, bytes: this.#timed('snapshot()', encode) };
  }

  /** The first part is made now: whatever the iterator fixes before it is of the state as it is. */
  #partFrames(parts: Iterator<unknown>): Iterable<Frame> {
    const following = (): Frame | null => {
      const take = () => {
        const { done, value } = parts.next();
        return done === true ? null : this.#part.encode(value);
      };
      const step = this.#timed('a part of snapshotParts()', () =>
        keepable('snapshotParts()', take),
      );
      return step === null ? null : { kind: FrameKind.PART, bytes: step };
    };
    return framesOf(following(), following, () => parts.return?.());
  }

  async #restoreWhole({ bytes }: Frame, frames: AsyncGenerator<Frame>): Promise<void> {
    await nextFrame(frames, FrameKind.END);
    const { user } = this;
    if (!('restore' in user)) throw otherMachine('as a whole', 'restore()');
    this.#timed('restore()', () => user.restore(this.#state.decode(bytes) as never));
  }

  async #restoreParts(first: Frame, frames: AsyncGenerator<Frame>): Promise<void> {
    const { user } = this;
    if (!leavesInParts(user)) throw otherMachine('in parts', 'restoreParts()');
    const progress = { isComplete: false };
    await user.restoreParts(this.#decodeParts(first, frames, progress));
    if (progress.isComplete) return;
    const text = 'restoreParts() resolved before it had taken all parts of the state.';
    throw new KontikiError('MACHINE_FAILED', 'unknown', text);
  }

  async *#decodeParts(
    first: Frame,
    frames: AsyncGenerator<Frame>,
    progress: { isComplete: boolean },
  ): AsyncGenerator<unknown, void> {
    let frame = first;
    while (frame.kind === FrameKind.PART) {
      const { bytes } = frame;
      yield this.#timed('a part of restoreParts()', () => this.#part.decode(bytes));
      frame = await nextFrame(frames);
    }
    if (frame.kind !== FrameKind.END) throw foreignImage();
    progress.isComplete = true;
  }

  #timed<T>(what: string, run: () => T): T {
    if (this.#hasWarned) return run();
    const from = this.#settings.now();
    const result = run();
    const tookMs = this.#settings.now() - from;
    if (tookMs > HELD_MS) this.#warn(what, tookMs);
    return result;
  }

  #warn(what: string, tookMs: number): void {
    this.#hasWarned = true;
    const text = `${what} and its codec held the event loop for ${Math.round(tookMs)} ms`;
    const next = leavesInParts(this.user)
      ? 'Make the parts smaller.'
      : 'Give the state machine snapshotParts() and restoreParts().';
    this.#settings.log(
      'warn',
      `${text}: no other work of this process was done meanwhile. ${next}`,
    );
  }
}

/** What the user's method or its codec throws is no fault of the disk: the node can go on. */
function keepable<T>(method: string, encode: () => T): T {
  try {
    return encode();
  } catch (error) {
    const text = `${method} gives a state that can't be encoded: ${messageOf(error)}.`;
    throw new KontikiError('INVALID_STATE', 'not-applied', text, { cause: error });
  }
}

/**
 * A command as it came from the network lies in a frame with many others. A codec may hand out a view of
 * it, and a state that keeps one must not keep the frame.
 */
function alone(data: Uint8Array): Uint8Array {
  return data.buffer.byteLength <= 2 * data.length ? data : data.slice();
}

function isPromise(result: unknown): result is PromiseLike<unknown> {
  try {
    return typeof (result as { then?: unknown } | null | undefined)?.then === 'function';
  } catch {
    // Whatever does not say what it is will not be kept either.
    return false;
  }
}

function* framesOf(
  first: Frame | null,
  following: () => Frame | null,
  giveUp: () => void,
): Iterable<Frame> {
  let frame = first;
  try {
    for (; frame !== null; frame = following()) yield frame;
  } finally {
    if (frame !== null) giveUp();
  }
}

function otherMachine(how: string, method: string): KontikiError {
  const text = `the snapshot holds the state ${how}, and the state machine has no ${method}.`;
  return new KontikiError('STORAGE_CORRUPT', 'unknown', text);
}
