// Writes the state of a user's state machine to a snapshot and restores it, either whole or in parts.

import { KontikiError, messageOf } from '../../../core/base/errors.ts';
import { type Codec, jsonCodec, stateCodec } from '../../../core/base/json-codec.ts';
import type { Log } from '../../../core/base/log.ts';
import { crc32c } from '../../../core/engine/wire/crc32c.ts';
import {
  type Frame,
  FrameKind,
  invalidSnapshotError,
  nextFrame,
} from '../formats/machine-image.ts';
import type { Slice } from '../formats/table-commands.ts';
import type { MachineDescription } from '../interfaces/description.ts';
import { describeMachine, sourceOf } from '../interfaces/description.ts';
import { isDurable } from '../interfaces/durable-state-machine.ts';
import { isLocalFailure } from '../interfaces/local-failure.ts';
import { missingMachineError } from '../interfaces/no-machine.ts';
import {
  type AnyStateMachine,
  type StateMachine,
  snapshotsInParts,
} from '../interfaces/state-machine.ts';
import { NO_SLICE, type StateScanner } from '../interfaces/state-scanner.ts';
import type { FieldNames } from '../interfaces/state-shape.ts';
import {
  addNewFields,
  fieldNamesOf,
  hasSharedObject,
  withForeignNames,
  withoutForeignFields,
} from '../interfaces/state-shape.ts';
import type { StateHistory } from '../tables/node-tables.ts';
import { scanObject } from './object-scanner.ts';
import { encodingMs } from './snapshot-cost.ts';

/** A warning is logged, once, if encoding or restoring a state or one of its parts blocks for longer than this. */
const BLOCK_WARN_MS = 10;
/** One slow call with less data than this was a pause of the process, or the compilation of its code. */
const SMALL_BYTES = 64 * 1024;
/** As a test, a new state is encoded after the 1st, 2nd, 4th, ... command, up to this count. */
const TRIALS_MAX = 1024;

interface Settings {
  now(): number;
  readonly log: Log;
}

export class UserState {
  readonly user: AnyStateMachine;
  readonly description: MachineDescription;
  /** Null if only the results of this state machine can be compared. */
  readonly scanner: StateScanner | null;
  /** The names in the initial state of an objectMachine(). */
  readonly initialNames: FieldNames;
  /** Differs between programs whose states may differ on purpose. */
  readonly program: string;
  /** The reason why the last attempt to encode the state has failed; null if it has not. */
  unsavable: string | null = null;
  readonly #initialState: (() => unknown) | undefined;
  readonly #state: Codec<unknown>;
  readonly #part: Codec<unknown>;
  readonly #settings: Settings;
  #codeChecksum: number | undefined;
  /** `initialNames`, and the names that other releases have left in the state. */
  #allNames: FieldNames;
  #hasWarned = false;
  /** The methods whose last call was slow. */
  readonly #slow = new Set<string>();
  /** How long the last snapshot() or restore() took with its codec. */
  #tookMs = 0;
  /** The number of commands applied since the state was empty. Set to TRIALS_MAX to end the test encodings. */
  #commands = 0;

  constructor(
    user: AnyStateMachine,
    codecs: Record<'state' | 'part', Codec<unknown>>,
    settings: Settings,
  ) {
    this.user = user;
    this.#state = codecs.state;
    this.#part = codecs.part;
    this.#settings = settings;
    this.description = describeMachine(user);
    // Only the user's codec knows what belongs to such a state.
    this.scanner = codecs.state === stateCodec ? this.description.scanner : null;
    this.#initialState = this.description.object?.initialState;
    this.initialNames = this.#allNames = fieldNamesOf(this.#initialState?.());
    const fields = this.encodeNames();
    this.program = `${user.commandVersion ?? 1} ${fields ? crc32c(fields) : 0}`;
  }

  /** A checksum of `program` and of the source text of the commands. It misses changes in the functions that they call. */
  get codeChecksum(): number {
    this.#codeChecksum ??= crc32c(
      new TextEncoder().encode(`${this.program} ${sourceOf(this.user)}`),
    );
    return this.#codeChecksum;
  }

  /** Only a failure of the disk may stop a node for a comparison. */
  scan(cursor: unknown, share?: number): Slice {
    try {
      return this.scanner?.scan(cursor, share) ?? NO_SLICE;
    } catch (error) {
      if (isLocalFailure(error)) throw error;
      return NO_SLICE;
    }
  }

  /** As scan(), without the fields that only another release has in its initial state. */
  scanOwnFields(cursor: unknown): Slice {
    const { user, initialNames } = this;
    if (this.scanner === null || initialNames === null || !('state' in user))
      return this.scan(cursor);
    try {
      return scanObject(withoutForeignFields(user.state, initialNames, this.#allNames) as object);
    } catch {
      return NO_SLICE;
    }
  }

  /** Undefined unless the machine is an objectMachine(). */
  encodeNames(): Uint8Array | undefined {
    return this.#initialState && jsonCodec.encode(this.#allNames);
  }

  /** Whether a snapshot would turn one object into two. */
  get hasSharedObject(): boolean {
    try {
      return (
        this.#state === stateCodec &&
        !snapshotsInParts(this.user) &&
        hasSharedObject(this.user.snapshot())
      );
    } catch {
      return false;
    }
  }

  /** @param savedFields The result of encodeNames() in the program that saved the restored state. */
  addNewFields(savedFields: Uint8Array | undefined): void {
    if (!this.#initialState || !('snapshot' in this.user)) return;
    const saved = savedFields ? (jsonCodec.decode(savedFields) as FieldNames) : null;
    addNewFields(this.user.snapshot(), this.#initialState(), saved);
    this.#allNames = withForeignNames(this.initialNames, saved, this.user.snapshot());
  }

  /** Brings `unsavable` up to date for an objectMachine() or after a failure, unless that would block the event loop. */
  checkSavable(): void {
    const { user } = this;
    if (!('snapshot' in user) || (!this.#initialState && this.unsavable === null)) return;
    try {
      if (this.unsavable !== null || encodingMs(user.snapshot()) <= BLOCK_WARN_MS)
        this.#encodeOrThrow('snapshot()', () => this.#state.encode(user.snapshot()));
    } catch {}
  }

  /** Returns the current state as snapshot frames. */
  frames(): Iterable<Frame> {
    const { user } = this;
    if (isDurable(user)) return [];
    if (!snapshotsInParts(user)) return [this.#stateFrame(user)];
    return this.#partFrames(
      this.#encodeOrThrow('snapshotParts()', () => user.snapshotParts()[Symbol.iterator]()),
    );
  }

  restore(first: Frame, rest: AsyncGenerator<Frame>, history: StateHistory): Promise<void> {
    const { isAbsent, isDropped } = this.description;
    if (isDropped || (isAbsent && history === 'gaining')) return skipState(first, rest);
    if (isAbsent && !this.#isEmpty(first)) throw missingMachineError();
    this.#commands = TRIALS_MAX;
    return first.kind === FrameKind.STATE
      ? this.#restoreWhole(first, rest, history)
      : this.#restoreParts(first, rest);
  }

  /**
   * Estimates how long frames() will block the event loop. Reuses the last measurement if that was `knownFromMs` or
   * more.
   */
  expectedMs(knownFromMs: number): number {
    const { user } = this;
    if (snapshotsInParts(user)) return 0;
    try {
      return this.#tookMs >= knownFromMs ? this.#tookMs : encodingMs(user.snapshot());
    } catch {
      // frames() will get the same error, and report it.
      return 0;
    }
  }

  /**
   * Test-encodes the state after the first commands, to report an unserializable state long before the first snapshot.
   */
  testEncoding(): void {
    this.#commands += 1;
    const isDoubled = (this.#commands & (this.#commands - 1)) === 0;
    if (this.#commands > TRIALS_MAX || !isDoubled || !('snapshot' in this.user)) return;
    try {
      if (this.expectedMs(BLOCK_WARN_MS) > BLOCK_WARN_MS) this.#commands = TRIALS_MAX;
      else this.#stateFrame(this.user);
    } catch (error) {
      this.#commands = TRIALS_MAX;
      this.#settings.log('error', `${messageOf(error)} The first snapshot will fail.`);
    }
  }

  /** Encodes the initial state. Returns null if that fails, which testEncoding() reports later. */
  encodeInitial(): readonly Frame[] | null {
    try {
      return [...this.frames()];
    } catch {
      return null;
    }
  }

  #isEmpty({ kind, bytes }: Frame): boolean {
    return kind === FrameKind.STATE && (this.#state.decode(bytes) ?? null) === null;
  }

  #stateFrame(user: StateMachine<never, unknown, unknown>): Frame {
    const encode = () =>
      this.#encodeOrThrow('snapshot()', () => this.#state.encode(user.snapshot()));
    return { kind: FrameKind.STATE, bytes: this.#timed('snapshot()', encode) };
  }

  /** Pulls the first part immediately, so that a generator copies the state before the next command is applied. */
  #partFrames(parts: Iterator<unknown>): Iterable<Frame> {
    const following = (): Frame | null => {
      const take = () => {
        const { done, value } = parts.next();
        return done === true ? null : this.#part.encode(value);
      };
      const step = this.#timed('a part of snapshotParts()', () =>
        this.#encodeOrThrow('snapshotParts()', take),
      );
      return step === null ? null : { kind: FrameKind.PART, bytes: step };
    };
    return framesOf(following(), following, () => parts.return?.());
  }

  async #restoreWhole(
    { bytes }: Frame,
    frames: AsyncGenerator<Frame>,
    history: StateHistory,
  ): Promise<void> {
    await nextFrame(frames, FrameKind.END);
    const { user } = this;
    if (!('restore' in user)) throw wrongSnapshotKindError('as a whole', 'restore()');
    if (this.#initialState && history !== 'used' && isNull(bytes))
      return this.#begin(user, this.#initialState());
    this.#timed('restore()', () => user.restore(this.#state.decode(bytes) as never), bytes);
  }

  /** Gives the first objectMachine() of a service its state. A migrate() may choose that, but need not expect null. */
  #begin(user: StateMachine<never, unknown, unknown>, initial: unknown): void {
    try {
      user.restore(null);
      addNewFields(user.snapshot(), initial, []);
    } catch {
      user.restore(initial);
    }
  }

  async #restoreParts(first: Frame, frames: AsyncGenerator<Frame>): Promise<void> {
    const { user } = this;
    if (!snapshotsInParts(user)) throw wrongSnapshotKindError('in parts', 'restoreParts()');
    const progress = { isComplete: false };
    await user.restoreParts(this.#decodeParts(first, frames, progress));
    if (progress.isComplete) return;
    const text = 'restoreParts() resolved before it had read all parts of the state.';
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
      yield this.#timed('a part of restoreParts()', () => this.#part.decode(bytes), bytes);
      frame = await nextFrame(frames);
    }
    if (frame.kind !== FrameKind.END) throw invalidSnapshotError();
    progress.isComplete = true;
  }

  /** Turns errors of the user's method or codec into INVALID_STATE. Unlike a disk error, that does not stop the node. */
  #encodeOrThrow<T>(method: string, encode: () => T): T {
    try {
      this.unsavable = null;
      return encode();
    } catch (error) {
      this.unsavable = `${method} returned a state that can't be encoded: ${messageOf(error)}.`;
      throw new KontikiError('INVALID_STATE', 'not-applied', this.unsavable, { cause: error });
    }
  }

  /** @param input The bytes that `run` decodes. Otherwise it returns those that it has encoded. */
  #timed<T>(what: string, run: () => T, input?: Uint8Array): T {
    const from = this.#settings.now();
    const result = run();
    this.#tookMs = this.#settings.now() - from;
    const wasSlow = this.#slow.delete(what);
    if (this.#tookMs <= BLOCK_WARN_MS || this.#hasWarned) return result;
    const bytes = input ?? (result instanceof Uint8Array ? result : null);
    if (wasSlow || (bytes?.length ?? 0) >= SMALL_BYTES) this.#warn(what, this.#tookMs);
    this.#slow.add(what);
    return result;
  }

  #warn(what: string, tookMs: number): void {
    this.#hasWarned = true;
    // Without a state machine, the time was a pause of the process.
    if (this.description.isAbsent) return;
    const next = snapshotsInParts(this.user)
      ? 'Make the parts smaller.'
      : 'Give the state machine snapshotParts() and restoreParts().';
    this.#settings.log(
      'warn',
      `${what} and its codec blocked the event loop for ${Math.round(tookMs)} ms. ${next}`,
    );
  }
}

/** A node without a state machine has saved these bytes, so the user's codec may not read them. */
function isNull(bytes: Uint8Array): boolean {
  const empty = stateCodec.encode(null);
  return bytes.length === empty.length && empty.every((byte, i) => bytes[i] === byte);
}

async function skipState(first: Frame, rest: AsyncGenerator<Frame>): Promise<void> {
  for (let frame = first; frame.kind !== FrameKind.END;) frame = await nextFrame(rest);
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

function wrongSnapshotKindError(how: string, method: string): KontikiError {
  const text = `the snapshot holds the state ${how}, and the state machine has no ${method}.`;
  return new KontikiError('STORAGE_CORRUPT', 'unknown', text);
}
