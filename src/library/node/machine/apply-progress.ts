// Finds the command that hangs or ends the process. A file records which commands the state machine is applying. A
// write for each command or batch would slow a busy node down, so one write covers a range of indexes. Any crash leaves
// such a range, so the next start logs nothing, and only records the commands of that range one by one. If the process
// ends again within one of them, the start after that names it.
// Instances have no file that outlives their process, so they log each command of the range before they apply it.

import type { LogIndex } from '../../../core/engine/raft/types.ts';
import { show } from '../formats/reply.ts';
import { typeOf } from '../interfaces/state-machine.ts';

/** The length of a range grows with the load. */
const RANGE_LENGTH = { min: 16, max: 256 };
const WRITES_PER_TICK = 128;
const NONE: IndexRange = [0, 0];
const ALL_RETURNED =
  'the commands of the previous process are applied, and none of them has hung or ended this one.';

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
  readonly #file: ProgressFile | null;
  readonly #warn: (text: string) => void;
  /** The part of the previous process's range that this process has yet to apply. */
  #suspects: IndexRange;
  /** The range that this process has written since it was last idle. */
  #written = NONE;
  #hasWarned = false;
  #rangeLength = RANGE_LENGTH.min;
  #commandsInTick = 0;

  /** @param source The file, or for an instance the range that its journal leaves in doubt. */
  constructor(source: ProgressFile | IndexRange, warn: (text: string) => void) {
    this.#file = 'read' in source ? source : null;
    this.#warn = warn;
    this.#suspects = 'read' in source ? source.read() : source;
  }

  /**
   * Finds the commands within which the previous process may have ended.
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
    if (found.length === 0) {
      if (first !== 0) this.#reset();
    } else if (this.#file === null) {
      // One line names all of them, because an asynchronous logger loses a line that a hanging command follows.
      this.#hasWarned = true;
      this.#warn(
        `the previous process has not closed, so its last commands are applied again: ${describe(found)}. That needs no action, unless this node hangs or ends within one of them (docs/operate/divergence.md).`,
      );
    } else if (first === end) {
      this.#hasWarned = true;
      this.#warn(
        `the last two processes have ended while they applied commands, and the second within the command at ${describe(found)}. If this node hangs or ends there again, correct the program, or start all nodes with skipCommands: [${first}].`,
      );
    }
  }

  /** Called before each command of the user. */
  applying(index: LogIndex, command: unknown): void {
    this.#commandsInTick += 1;
    const first = this.#suspects[0];
    const last = this.#suspects[1];
    if (index >= first) this.#suspects = index < last ? [index + 1, last] : NONE;
    if (last !== 0 && index >= last) void Promise.resolve().then(() => this.#suspectsReturned());
    if (index >= first && index <= last) {
      this.#write(index, index);
      if (this.#file === null)
        this.#warn(`applying the command at index ${index}${typeText(command)} again.`);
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
    this.#file?.close();
  }

  /** Clears the last suspect, or any later crash of the application would be blamed on that command. */
  #suspectsReturned(): void {
    const [first, last] = this.#written;
    if (first !== 0 && first === last) this.#reset();
    if (this.#hasWarned) this.#warn(ALL_RETURNED);
  }

  #reset(): void {
    this.#written = NONE;
    this.#file?.write(...this.#suspects);
  }

  #write(first: LogIndex, last: LogIndex): void {
    this.#written = [first, last];
    this.#file?.write(first, last);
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
    .join(', ');
}
