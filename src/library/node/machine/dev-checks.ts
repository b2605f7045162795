// Development checks of a user's state machine: a snapshot restores the same state, a refused command changes nothing,
// and all nodes have the same state. In production such a bug may show only at the first snapshot, after 100,000
// commands, and lose data. devCluster() runs these checks while the state is small.

import { KontikiError, messageOf } from '../../../core/base/errors.ts';
import type { Codec } from '../../../core/base/json-codec.ts';
import type { LogIndex } from '../../../core/engine/raft/types.ts';
import { crc32c } from '../../../core/engine/wire/crc32c.ts';
import type { Slice } from '../formats/table-commands.ts';
import type { AnyStateMachine, StateMachine } from '../interfaces/state-machine.ts';
import type { UserState } from './user-state.ts';

/** Larger states are checked only after the 1st, 2nd, 4th, 8th, ... command. */
const STATE_BYTES_MAX = 16 * 1024;
/** The same limit for a database, as a share of a slice. */
const SLICE_SHARE = 0.25;

/** The number of state checksums that are kept for nodes that lag behind. */
const STATES_KEPT = 1024;

/** Checksums of the state after each command, shared by all nodes in the process. */
export class SharedStates {
  readonly #hashes = new Map<LogIndex, Slice['parts']>();

  /** Throws if another node had a different state after this command. */
  compare(
    { index, describe }: CheckedCommand,
    parts: Slice['parts'],
    explain: (part: string) => string,
  ): void {
    const known = this.#hashes.get(index);
    const other = known && parts.find(([, hash], i) => hash !== known[i]?.[1]);
    if (other) throw driftError(describe(), explain(other[0]));
    this.#hashes.set(index, parts);
    for (const old of this.#hashes.keys())
      if (this.#hashes.size > STATES_KEPT) this.#hashes.delete(old);
  }
}

interface CheckedCommand {
  readonly index: LogIndex;
  readonly wasRefused: boolean;
  /** Describes the command for an error message. */
  describe(): string;
}

export interface DevChecksParts {
  /** Creates a state machine in its initial state. */
  readonly create: () => AnyStateMachine;
  readonly states: SharedStates;
}

type Whole = StateMachine<never, unknown, unknown>;

export class DevChecks {
  readonly #parts: DevChecksParts;
  readonly #state: Codec<unknown>;
  #commands = 0;
  #isSmall = true;
  /** The encoded state after the last command; null if it was not checked or is too large. */
  #known: Uint8Array | null = null;

  constructor(parts: DevChecksParts, state: Codec<unknown>) {
    this.#parts = parts;
    this.#state = state;
  }

  /** Runs the checks. Throws a KontikiError that names the method at fault. */
  afterCommand(own: UserState, command: CheckedCommand): void {
    const { user } = own;
    const before = this.#known;
    this.#commands += 1;
    const isDoubled = (this.#commands & (this.#commands - 1)) === 0;
    if (!('snapshot' in user)) {
      if (own.scanner === null || !(this.#isSmall || isDoubled)) return;
      const { parts, next } = own.scan(null, SLICE_SHARE);
      this.#isSmall = next === null;
      return this.#parts.states.compare(command, parts, name => `The difference is in ${name}`);
    }
    if (before === null && !isDoubled) return;
    const state = this.#encode(user);
    if (command.wasRefused && before !== null && !areEqual(before, state)) throw changedError();
    this.#parts.states.compare(
      command,
      [['', crc32c(state)]],
      () => `This node's state is ${excerpt(state)}`,
    );
    if (isDoubled) this.#restoreCopy(state);
    this.#known = state.length <= STATE_BYTES_MAX ? state : null;
  }

  /** Called when the state was replaced by a snapshot. */
  forget(): void {
    this.#known = null;
  }

  #encode(user: Whole): Uint8Array {
    try {
      return this.#state.encode(user.snapshot());
    } catch (error) {
      throw failed(`snapshot() returned a state that can't be encoded: ${messageOf(error)}`, error);
    }
  }

  #restoreCopy(state: Uint8Array): void {
    const copy = this.#parts.create() as Whole;
    try {
      copy.restore(this.#state.decode(state) as never);
    } catch (error) {
      throw failed(
        `restore() threw on the state that snapshot() returned: ${messageOf(error)}`,
        error,
      );
    }
    const again = this.#encode(copy);
    if (areEqual(state, again)) return;
    const [was, is] = [state, again].map(excerpt);
    throw failed(
      `a restarted node would have a different state: restore() does not reproduce the state that snapshot() returned. It was ${was}, and is now ${is}`,
    );
  }
}

function driftError(command: string, detail: string): KontikiError {
  return failed(
    `after ${command} this node's state differs from that of other nodes: apply() must depend only on the state, the command and the context, not on time, randomness or local data. ${detail}`,
  );
}

function changedError(): KontikiError {
  return failed(
    'apply() changed the state and then threw, so a refused command had an effect. Validate the command before the first change',
  );
}

function failed(text: string, cause?: unknown): KontikiError {
  return new KontikiError('MACHINE_FAILED', 'unknown', `${text}.`, { cause });
}

function areEqual(a: Uint8Array, b: Uint8Array): boolean {
  return a.length === b.length && a.every((byte, i) => byte === b[i]);
}

function excerpt(state: Uint8Array): string {
  const text = new TextDecoder().decode(state.subarray(0, 200));
  return state.length > 200 ? `${text}...` : text;
}
