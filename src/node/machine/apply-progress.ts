// Records in a file which commands the state machine is applying, so that the next start can name one that hangs or ends the
// process. A write for every batch would cost a busy node a tenth of its time. So a machine on disk records each small
// batch, and any machine each command of the replay at its start.

import type { LogIndex } from '../../raft/types.ts';

const BATCH_MAX = 5;

export type IndexRange = readonly [first: LogIndex, last: LogIndex];

export interface ProgressFile {
  /** The range that the previous process left; [0, 0] if it ended between two batches. */
  read(): IndexRange;
  /** Does not sync, and never throws. */
  write(first: LogIndex, last: LogIndex): void;
  close(): void;
}

export class ApplyProgress {
  readonly #file: ProgressFile;
  readonly #recordsBatches: boolean;
  #replayEnd: LogIndex = 0;
  /** The end of the range that is being applied; 0 if there is none. */
  #last: LogIndex = 0;
  #isWritten = false;

  constructor(file: ProgressFile, recordsBatches: boolean) {
    this.#file = file;
    this.#recordsBatches = recordsBatches;
  }

  /**
   * Returns a warning if the previous process ended within a command.
   *
   * @param describe Returns null for an entry that is not a user's command, or is skipped.
   */
  begin(replayEnd: LogIndex, describe: (index: LogIndex) => string | null): string | null {
    this.#replayEnd = replayEnd;
    const [first, last] = this.#file.read();
    if (first === 0) return null;
    this.#file.write(0, 0);
    const indexes = Array.from(
      { length: Math.min(last, replayEnd) - first + 1 },
      (_, i) => first + i,
    );
    const commands = indexes.filter(index => describe(index) !== null);
    if (commands.length === 0) return null;
    const named = commands.map(index => `the command at index ${index}${describe(index)}`);
    const step =
      commands.length === 1
        ? `start all nodes with skipCommands: [${commands[0]}], provided that the next start names the same index`
        : 'start it once more to learn which index to put into skipCommands';
    return `the previous process ended while it applied ${named.join(', or ')}. After an ordinary crash that means nothing. If this node now hangs or ends again, correct the program, or ${step}.`;
  }

  applying(index: LogIndex, batchEnd: LogIndex): void {
    const isReplay = index <= this.#replayEnd;
    if (index <= this.#last || !(isReplay || this.#recordsBatches)) return;
    this.#last = isReplay ? index : batchEnd;
    this.#isWritten ||= this.#last - index < BATCH_MAX;
    if (this.#isWritten) this.#file.write(index, this.#last);
  }

  endBatch(): void {
    if (this.#isWritten) this.#file.write(0, 0);
    this.#isWritten = false;
    this.#last = 0;
  }

  close(): void {
    this.#file.close();
  }
}
