// Adapts a user's state machine to the driver: decodes commands, encodes results, and writes and restores snapshots. The
// state is in memory, so only the log and its snapshots survive a restart. The subclass in durable/ keeps it on disk.

import type { KontikiError } from '../../base/errors.ts';
import type { Codec } from '../../base/json-codec.ts';
import type { Entry, LogId, LogIndex } from '../../raft/types.ts';
import { ORIGIN } from '../../raft/types.ts';
import { HalfAppliedError } from '../../replica/driver/errors.ts';
import type { BookkeepingChanges, Machine } from '../../replica/driver/machine.ts';
import type { StampedContext } from './command-context.ts';
import { DevChecks } from './dev-checks.ts';
import {
  type Content,
  contentOf,
  type InternalCommand,
  isInternal,
  type UserCommand,
} from './envelope.ts';
import {
  chain,
  DURABLE_STATE,
  type Frame,
  otherKindError,
  readImage,
  takeNames,
  writeImage,
} from './machine-image.ts';
import type { MachineSettings } from './machine-settings.ts';
import { type Names, NodeTables } from './node-tables.ts';
import {
  applyBugError,
  applyBugMessage,
  failsOnAllNodes,
  isApplyBug,
  isPromise,
  KEY_REUSED_REPLY,
  lockLostReply,
  promiseError,
  refusalReply,
  repeatedReply,
  resultReply,
  SKIPPED_REPLY,
  show,
  tookEffect,
  tooNewError,
  undecodableError,
} from './reply.ts';
import { type AnyStateMachine, type Codecs, jsonCodec } from './state-machine.ts';
import {
  checkStateVersion,
  encodeStateVersion,
  type NewerState,
  STATE_VERSION,
} from './state-version.ts';
import { UserState } from './user-state.ts';

const KEEP_ALIVES: ReadonlySet<string> = new Set([
  'renew',
  'renewMany',
  'pass',
  'rollCall',
  'present',
]);
const DEFAULT_SETTINGS: MachineSettings = { now: () => 0, log: () => {} };

export class TypedMachine<M extends AnyStateMachine> extends NodeTables implements Machine {
  readonly user: M;
  readonly state: UserState;
  isReadyForSnapshot: () => boolean = () => true;
  /** The last index that changed more than the expiry times of locks. */
  changedIndex: LogIndex = 0;
  readonly #command: Codec<unknown>;
  readonly #result: Codec<unknown>;
  readonly #skipped: ReadonlySet<LogIndex>;
  readonly #devChecks: DevChecks | null;
  /** A snapshot of the state before the first command; null if that state could not be encoded. */
  readonly #initial: readonly Frame[] | null;
  /** The reply for each command on which apply() crashed, by log index. */
  readonly #broken = new Map<LogIndex, Uint8Array>();
  #applied: LogId = ORIGIN;
  protected newerState: NewerState | null = null;
  /** The state is ahead of `applied`, or is being replaced. With `thread`, other code runs meanwhile. */
  protected isChanging = false;
  #whenSettled: { readonly index: LogIndex; readonly run: (isStopped: boolean) => void }[] = [];
  #isStopped = false;

  constructor(user: M, codecs: Codecs<M> = {}, settings: MachineSettings = DEFAULT_SETTINGS) {
    super(settings);
    this.user = user;
    this.#skipped = new Set(settings.skipCommands);
    this.#result = (codecs.result as Codec<unknown> | undefined) ?? jsonCodec;
    const part = (codecs.part as Codec<unknown> | undefined) ?? jsonCodec;
    this.#command = (codecs.command as Codec<unknown> | undefined) ?? jsonCodec;
    const state = (codecs.state as Codec<unknown> | undefined) ?? jsonCodec;
    const { devChecks } = settings;
    this.#devChecks = devChecks === undefined ? null : new DevChecks(devChecks, state);
    this.state = new UserState(user, { state, part }, settings);
    this.#initial = this.state.encodeInitial();
  }

  get applied(): LogId {
    return this.#applied;
  }

  /** Whether the state is exactly that of `applied`. */
  get isSettled(): boolean {
    return !this.isChanging;
  }

  get durable(): LogId {
    return ORIGIN;
  }

  /** The highest command version that the user's state machine supports. */
  get version(): number {
    return this.user.commandVersion ?? 1;
  }

  /** Formats an encoded command for a message. */
  describe(data: Uint8Array): string {
    return show(this.#command.decode(data));
  }

  /** Applies the entries, and returns their encoded replies (reply.ts). */
  apply(commands: readonly Entry[]): Uint8Array[] | null {
    const replies: Uint8Array[] = [];
    this.isChanging = true;
    for (let i = 0; i < commands.length; i++) {
      const entry = commands[i]!;
      const content = this.#read(entry);
      if (content.note === null || !isKeepAlive(content.note)) this.changedIndex = entry.index;
      replies.push(
        content.note === null
          ? this.#applyUserCommand(entry, content)
          : this.applyInternalEntry(entry, content.note),
      );
    }
    return replies;
  }

  isInternal(commands: readonly Entry[]): boolean {
    return commands.every(({ data }) => isInternal(data));
  }

  commit(last: LogId, names: BookkeepingChanges): void {
    this.names.change(names);
    this.#applied = last;
    this.#settled();
  }

  /** Calls `run` as soon as the state is exactly that of `index` or a later one, or the node has stopped. */
  whenSettled(index: LogIndex, run: (isStopped: boolean) => void): void {
    const isSettled = !this.isChanging && this.#applied.index >= index;
    if (isSettled || this.#isStopped) run(this.#isStopped);
    else this.#whenSettled.push({ index, run });
  }

  /** Ends the waits of whenSettled(). */
  stopped(): void {
    this.#isStopped = true;
    for (const { run } of this.#whenSettled.splice(0)) run(true);
  }

  #settled(): void {
    this.isChanging = false;
    if (this.#whenSettled.length === 0) return;
    for (const { index, run } of this.#whenSettled.splice(0)) this.whenSettled(index, run);
  }

  async reset(): Promise<void> {
    await this.restore(ORIGIN, writeImage(this.#initial!));
    this.lastChangeIndex = 0;
  }

  async flush(): Promise<LogId> {
    return ORIGIN;
  }

  snapshot(): { readonly last: LogId; content(): AsyncIterable<Uint8Array> } {
    const names = this.captureNames();
    const state = this.state.frames();
    async function* content(): AsyncIterable<Uint8Array> {
      yield* writeImage(chain(await names(), state));
    }
    return { last: this.#applied, content };
  }

  protected captureNames(): () => Promise<Iterable<Frame>> {
    return this.captureTables(encodeStateVersion(this.user, this.newerState));
  }

  async restore(last: LogId, content: AsyncIterable<Uint8Array>): Promise<void> {
    const frames = readImage(content);
    try {
      await this.#restoreFrames(last, frames);
    } finally {
      await frames.return(undefined);
    }
  }

  async #restoreFrames(last: LogId, frames: AsyncGenerator<Frame>): Promise<void> {
    const { names, frame } = await takeNames(frames);
    const newer = checkStateVersion(names.get(STATE_VERSION), this.user);
    const loadTables = await this.decodeTables(names);
    this.isChanging = true;
    await this.restoreUserState(frame, frames, { last, names, newer });
    loadTables(last.index);
    this.loaded(last, newer);
  }

  protected restoreUserState(
    first: Frame,
    rest: AsyncGenerator<Frame>,
    { names }: { readonly last: LogId; readonly names: Names; readonly newer: NewerState | null },
  ): Promise<void> {
    if (names.has(DURABLE_STATE)) throw otherKindError('on disk', 'in memory');
    return this.state.restore(first, rest);
  }

  /** Called when the state and the tables have been replaced by those of `last`. */
  protected loaded(last: LogId, newer: NewerState | null): void {
    this.#applied = last;
    this.sharedIndex = last.index;
    this.changedIndex = last.index;
    this.runEndedIndex = 0;
    this.newerState = newer;
    this.settings.onRestored?.(newer);
    this.#devChecks?.forget();
    this.settings.divergenceCheck?.restored(last.index);
    this.#settled();
  }

  async close(): Promise<void> {}

  #read({ index, data }: Entry): Content {
    try {
      return contentOf(data);
    } catch (error) {
      throw undecodableError(error, index);
    }
  }

  /** A retry gets the first reply, even if its proposer has lost a lock since. */
  #replyToRepeat(index: LogIndex, key: string, { command, stamp }: UserCommand): Uint8Array | null {
    this.keys.advance(stamp?.time ?? 0);
    const first = this.keys.find(key, command);
    if (first === null) return null;
    const reply = first === 'other' ? KEY_REUSED_REPLY : repeatedReply(first);
    this.settings.divergenceCheck?.recordResult(index, reply);
    return reply;
  }

  #applyUserCommand(entry: Entry, userCommand: UserCommand): Uint8Array {
    const { version, fence, key } = userCommand;
    const repeated = key === undefined ? null : this.#replyToRepeat(entry.index, key, userCommand);
    if (repeated !== null) return repeated;
    if (fence !== null && !this.locks.isHeldBy(fence)) return lockLostReply(fence);
    const { index } = entry;
    const isSkipped = this.#skipped.has(index);
    if (!isSkipped && version > this.version) throw tooNewError(index, version, this.version);
    const known = isSkipped ? SKIPPED_REPLY : this.#broken.get(index);
    const reply = known ?? this.#applyOne(entry, userCommand);
    if (tookEffect(reply)) this.lastChangeIndex = index;
    if (key !== undefined && !isSkipped)
      this.keys.add(key, userCommand.command, reply, this.settings.onKeyEvicted);
    this.settings.divergenceCheck?.recordResult(index, reply);
    if (this.#devChecks === null) this.state.testEncoding();
    else {
      const describe = () =>
        `the command at index ${index}, ${this.describe(userCommand.command)},`;
      this.#devChecks.afterCommand(this.user, { index, wasRefused: !tookEffect(reply), describe });
    }
    return reply;
  }

  #applyOne({ index, term }: Entry, { command: data, trace, stamp }: UserCommand): Uint8Array {
    const command = this.decode(data, index);
    const plain = trace === undefined ? { index, term } : { index, term, trace };
    const context: StampedContext = stamp === undefined ? plain : { ...plain, stamp };
    let result: unknown;
    try {
      result = this.applyToUser(command, context);
    } catch (error) {
      return this.replyToError(error, index, command);
    }
    if (!isPromise(result)) return resultReply(result, this.#result);
    // The promise's value is not used, but an unhandled rejection would end the process.
    result.then(undefined, () => {});
    throw promiseError(index, command);
  }

  protected applyToUser(command: unknown, context: StampedContext): unknown {
    return this.user.apply(command as never, context);
  }

  /** Returns the reply to a command for which apply() has thrown, or throws if that is no refusal. */
  protected replyToError(error: unknown, index: LogIndex, command: unknown): Uint8Array {
    if (isApplyBug(error)) throw this.#handleApplyBug(error, index, command);
    return refusalReply(error);
  }

  /** Handles a crash of apply(). The command may be half applied, so every node rebuilds its state without it. */
  #handleApplyBug(error: unknown, index: LogIndex, command: unknown): KontikiError {
    const text = applyBugMessage(error, index, command);
    if (this.#initial === null || !failsOnAllNodes(error)) return applyBugError(text, index, error);
    this.#broken.set(index, refusalReply(error));
    this.settings.divergenceCheck?.replayingUpTo(index);
    this.settings.log(
      'error',
      `${text} The state is being rebuilt without this command, which takes as long as a restart. To refuse a command, throw an Error or your own subclass of it.`,
    );
    return new HalfAppliedError('MACHINE_FAILED', 'not-applied', text, { cause: error });
  }

  decode(data: Uint8Array, index: LogIndex): unknown {
    try {
      return this.#command.decode(this.#command === jsonCodec ? data : detached(data));
    } catch (error) {
      throw undecodableError(error, index);
    }
  }
}

/** Whether a command only shows that its sender runs or that time passes. A checkpoint can do without it. */
function isKeepAlive(command: InternalCommand): boolean {
  return !('order' in command) || (command.kind !== 'map' && KEEP_ALIVES.has(command.order.do));
}

/**
 * Copies a command out of a large network buffer. A codec may return a view of its input, and a state that keeps the
 * view must not keep the whole buffer alive.
 */
function detached(data: Uint8Array): Uint8Array {
  return data.buffer.byteLength <= 2 * data.length ? data : data.slice();
}
