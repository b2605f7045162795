// Records in a file which commands the state machine is applying, so that the next start can name one that hangs or ends the
// process. A write for each command or batch would slow a busy node down. So one write covers a range of indexes, and the
// next start logs each command of that range before it applies it.

import type { LogIndex } from '../../../core/raft/types.ts';
import { show } from '../formats/reply.ts';
import { typeOf } from '../interfaces/state-machine.ts';

/** The length of a range grows with the load. It also bounds the warnings after an ordinary crash. */
const RANGE_LENGTH = { min: 16, max: 256 };
const WRITES_PER_TICK = 128;
const NONE: IndexRange = [0, 0];
const ALL_RETURNED =
  'none of those commands has hung or ended the process. A crash after this line has another cause.';

export type IndexRange = readonly [first: LogIndex, last: LogIndex];

type Suspect = { readonly index: LogIndex; readonly type: string };

export interface ProgressFile {
  /** The range that the previous process left; [0, 0] if it was idle or has closed. */
  read(): IndexRange;
  /** Does not sync, and never throws. */
  write(first: LogIndex, last: LogIndex): void;
  close(): void;
}

export class ApplyProgress {
  readonly #file: ProgressFile;
  readonly #warn: (text: string) => void;
  /** The part of the previous process's range that this process has yet to apply. */
  #suspects: IndexRange;
  /** The range that this process has written since it was last idle. */
  #written = NONE;
  #isOnlySuspectNamed = false;
  #rangeLength = RANGE_LENGTH.min;
  #commandsInTick = 0;

  constructor(file: ProgressFile, warn: (text: string) => void) {
    this.#file = file;
    this.#warn = warn;
    this.#suspects = file.read();
  }

  /**
   * Names all suspects at once, because an asynchronous logger loses a line that a hanging command follows.
   *
   * @param commandAt Returns null for an entry that is not a user's command, or is skipped.
   */
  begin(
    { applied, last }: { readonly applied: LogIndex; readonly last: LogIndex },
    commandAt: (index: LogIndex) => { readonly command: unknown } | null,
  ): void {
    const [first, end] = this.#suspects;
    const found: Suspect[] = [];
    for (let index = Math.max(first, applied + 1); index <= Math.min(end, last); index++) {
      const entry = commandAt(index);
      if (entry !== null) found.push({ index, type: typeText(entry.command) });
    }
    this.#suspects = found.length === 0 ? NONE : [found[0]!.index, found.at(-1)!.index];
    this.#isOnlySuspectNamed = found.length === 1;
    if (first !== 0) this.#reset();
    if (found.length === 0) return;
    const step = this.#isOnlySuspectNamed
      ? `start all nodes with skipCommands: [${found[0]!.index}], provided that the next start names the same index`
      : 'add the last index that it has logged to skipCommands on all nodes';
    this.#warn(
      `the previous process may have ended within the command at ${describe(found)}. After an ordinary crash that means nothing. If this node now hangs or ends again, correct the program, or ${step}.`,
    );
  }

  /** Called before each command of the user. */
  applying(index: LogIndex, command: unknown): void {
    this.#commandsInTick += 1;
    const first = this.#suspects[0];
    const last = this.#suspects[1];
    if (index >= first) this.#suspects = index < last ? [index + 1, last] : NONE;
    // Once the command has returned. Otherwise any later crash of the application would seem to confirm the advice.
    if (last !== 0 && index >= last) void Promise.resolve().then(() => this.#warn(ALL_RETURNED));
    if (index >= first && index <= last) {
      this.#write(index, index);
      if (!this.#isOnlySuspectNamed)
        this.#warn(
          `applying the command at index ${index}${typeText(command)}. If the node hangs or ends here, start all nodes with skipCommands: [${index}].`,
        );
    } else if (index < this.#written[0] || index > this.#written[1]) {
      this.#write(index, index + this.#rangeLength - 1);
    }
  }

  /** Called about once a second between two commands, so that the crash of an idle node accuses none. */
  clear(): void {
    const length = Math.floor(this.#commandsInTick / WRITES_PER_TICK);
    this.#rangeLength = Math.min(Math.max(length, RANGE_LENGTH.min), RANGE_LENGTH.max);
    this.#commandsInTick = 0;
    if (this.#written !== NONE) this.#reset();
  }

  close(): void {
    this.clear();
    this.#file.close();
  }

  #reset(): void {
    this.#written = NONE;
    this.#file.write(...this.#suspects);
  }

  #write(first: LogIndex, last: LogIndex): void {
    this.#written = [first, last];
    this.#file.write(first, last);
  }
}

/** The rest of a command may be users' data. */
function typeText(command: unknown): string {
  const type = typeOf(command);
  return type === undefined ? '' : ` of the type ${show(type)}`;
}

/** Joins neighbours of one type. */
function describe(suspects: readonly Suspect[]): string {
  const runs: { first: LogIndex; last: LogIndex; type: string }[] = [];
  for (const { index, type } of suspects) {
    const run = runs.at(-1);
    if (run?.type === type) run.last = index;
    else runs.push({ first: index, last: index, type });
  }
  return runs
    .map(({ first, last, type }) => `index ${first}${last > first ? ` to ${last}` : ''}${type}`)
    .join(', or ');
}
