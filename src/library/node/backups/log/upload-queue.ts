// The applied entries that a chain still lacks. The queue holds them, because the log may be compacted during an upload.

import { markOf } from '../../../../core/engine/raft/extensions/marks.ts';
import type { Entry, LogIndex } from '../../../../core/engine/raft/types.ts';
import { internalCommandOf } from '../../formats/envelope.ts';
import { traitsOf } from '../../formats/internal-commands.ts';
import { LAST_BACKUP } from '../../formats/last-backup.ts';
import { type LogPoint, markName, type Segment } from './chain.ts';

/** Less than the log keeps after a compaction, so that the next leader still has the entries that an idle one held back. */
const SEGMENT_BYTES = 2 * 1024 * 1024;
const QUEUE_BYTES_MAX = 64 * 1024 * 1024;
/** The memory of an entry beside its data. */
const ENTRY_BYTES = 200;

export class UploadQueue {
  readonly chain: string;
  /** The last entry that the chain has. */
  stored: LogPoint;
  #entries: Entry[] = [];
  #bytes = 0;
  #changedIndex: LogIndex = 0;

  constructor(chain: string, stored: LogPoint) {
    this.chain = chain;
    this.stored = stored;
  }

  get lastIndex(): LogIndex {
    return this.stored.index + this.#entries.length;
  }

  /** Whether a restore would miss anything. */
  get hasChanges(): boolean {
    return this.#changedIndex > this.stored.index;
  }

  get fillsSegment(): boolean {
    return this.#bytes >= SEGMENT_BYTES;
  }

  /** Returns false if the log lacks an entry, or the queue is full. */
  fill(upTo: LogIndex, log: { entryAt(index: LogIndex): Entry | undefined }): boolean {
    while (this.lastIndex < upTo) {
      const entry = log.entryAt(this.lastIndex + 1);
      if (entry === undefined || this.#bytes > QUEUE_BYTES_MAX) return false;
      this.#entries.push(entry);
      this.#bytes += sizeOf(entry);
      if (changesBackup(entry)) this.#changedIndex = entry.index;
    }
    return true;
  }

  /** The next segment. The queue must not be empty. */
  peek(): Omit<Segment, 'time'> & { readonly entries: readonly Entry[] } {
    const entries: Entry[] = [];
    let bytes = 0;
    for (const entry of this.#entries) {
      if (bytes >= SEGMENT_BYTES || (bytes > 0 && markOf(entry) !== null)) break;
      entries.push(entry);
      bytes += sizeOf(entry);
    }
    const begun = markOf(entries[0]!);
    const mark = begun === null ? this.stored.mark : markName(begun);
    return { after: this.stored, last: { index: entries.at(-1)!.index, mark }, entries };
  }

  removeUpTo(last: LogPoint): void {
    for (const entry of this.#entries.splice(0, last.index - this.stored.index))
      this.#bytes -= sizeOf(entry);
    this.stored = last;
  }
}

function sizeOf({ data }: Entry): number {
  return data.length + ENTRY_BYTES;
}

/** Locks are not restored. Elections, comparisons and the records of backups go on in an idle cluster. */
function changesBackup({ kind, data }: Entry): boolean {
  if (kind !== 'command') return false;
  const command = internalCommandOf(data);
  if (command === null) return true;
  if (command.kind === 'map') return command.order.map !== LAST_BACKUP.map;
  return command.kind !== 'lock' && traitsOf(command).isChange;
}
