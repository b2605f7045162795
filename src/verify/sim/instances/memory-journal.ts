// The journal and the mailboxes of a checkpoint store, in memory. Each method is one atomic step.

import type { JournalRecord } from '../../../library/stores/checkpoint-options.ts';

/** Small, so that readers need several pages. */
const PAGE_RECORDS = 50;

export class MemoryJournal {
  records: JournalRecord[] = [];
  readonly #mailboxes = new Map<string, Uint8Array[]>();

  load(after: number | 'last'): JournalRecord[] {
    if (after === 'last') return this.records.slice(-1);
    const from = Math.max(0, after + 1 - (this.records[0]?.sequence ?? 0));
    return this.records.slice(from, from + PAGE_RECORDS);
  }

  append(record: JournalRecord): boolean {
    const isNext = record.sequence === (this.records.at(-1)?.sequence ?? 0) + 1;
    if (isNext) this.records.push(record);
    return isNext;
  }

  prune(before: number): void {
    this.records = this.records.filter(
      (one, i, all) => one.sequence >= before || i === all.length - 1,
    );
  }

  send(mailbox: string, data: Uint8Array): void {
    this.#mailboxes.set(mailbox, [...(this.#mailboxes.get(mailbox) ?? []), data]);
  }

  take(mailbox: string): Uint8Array[] {
    const messages = this.#mailboxes.get(mailbox) ?? [];
    this.#mailboxes.delete(mailbox);
    return messages;
  }
}
