// The service on top of Raft in parts 2A to 2D. Its state is a digest of the commands that a server has applied.
// It checks that all servers apply the same commands in the same order (State Machine Safety, §5.4.3), also in part 3.

import { hashText } from '../../src/verify/sim/time/prng.ts';
import { type Failure, serverName } from './failure.ts';

interface State {
  readonly index: number;
  readonly digest: number;
}

interface Applied extends State {
  readonly command: string;
  /** The server that applied the command first. */
  readonly server: number;
}

const EMPTY: State = { index: 0, digest: 0 };
/** Snapshots are padded to this length, so that a transfer in small chunks has many of them. */
const SNAPSHOT_LENGTH = 640;
const COMMAND_SHOWN = 24;

export class AppliedLog {
  readonly #report: (failure: Failure) => void;
  readonly #allowsGaps: boolean;
  readonly #entries = new Map<number, Applied>();
  readonly #states: State[] = [];
  /** The snapshots that the services of part 3 have taken at each index. They take the place of the digests. */
  readonly #snapshots = new Map<number, string[]>();

  constructor(report: (failure: Failure) => void, allowsGaps: boolean) {
    this.#report = report;
    this.#allowsGaps = allowsGaps;
  }

  /** Returns the command that any server has applied at this index. */
  commandAt(index: number): string | undefined {
    return this.#entries.get(index)?.command;
  }

  lastIndexOf(server: number): number {
    return this.#stateOf(server).index;
  }

  /** The service loses its state when its server crashes. */
  reset(server: number): void {
    this.#states[server] = EMPTY;
  }

  apply(server: number, index: number, command: string): void {
    const before = this.#stateOf(server);
    const digest = hashText(command, before.digest);
    const first = this.#entries.get(index) ?? { index, digest, command, server };
    const isNext = this.#allowsGaps ? index > before.index : index === before.index + 1;
    if (!isNext || (first.command === command && first.digest !== digest)) {
      this.#report({ kind: 'appliedOutOfOrder', server, details: { index, last: before.index } });
    } else if (first.command !== command) {
      const details = {
        index,
        command: shortened(command),
        other: serverName(first.server),
        expected: shortened(first.command),
      };
      this.#report({ kind: 'appliedDifferent', server, details });
    }
    this.#entries.set(index, first);
    this.#states[server] = { index, digest };
  }

  snapshotOf(server: number): string {
    return encode(this.#stateOf(server));
  }

  addSnapshot(index: number, data: string): void {
    this.#snapshots.set(index, [...(this.#snapshots.get(index) ?? []), data]);
  }

  /** `index` is the last index that the snapshot covers, according to Raft. */
  restore(server: number, index: number, data: string): void {
    const last = this.lastIndexOf(server);
    const taken = this.#snapshots.get(index) ?? [];
    const own = taken.includes(data) ? index : Number.parseInt(data, 10);
    const state = own === 0 ? EMPTY : this.#entries.get(own);
    const fits = this.#allowsGaps ? own <= index : own === index;
    if (state === undefined || !fits || (data !== encode(state) && !taken.includes(data))) {
      const right = index === 0 ? EMPTY : this.#entries.get(index);
      const expected = right === undefined ? '?' : described(taken[0] ?? encode(right));
      const details = { index, value: described(data), expected };
      this.#report({ kind: 'snapshotWrong', server, details });
    } else if (index < last) {
      this.#report({ kind: 'oldSnapshotInstalled', server, details: { index, last } });
    }
    this.#states[server] = state ?? EMPTY;
  }

  #stateOf(server: number): State {
    return this.#states[server] ?? EMPTY;
  }
}

function encode({ index, digest }: State): string {
  return `${index}:${digest}`.padEnd(SNAPSHOT_LENGTH, '.');
}

/** Has the length too, because data that was cut off begins like the right data. */
function described(data: string): string {
  return `${JSON.stringify(shortened(data.replace(/\.{4,}/, '…')))} (length ${data.length})`;
}

export function shortened(command: string): string {
  return command.length > COMMAND_SHOWN ? `${command.slice(0, COMMAND_SHOWN)}…` : command;
}
