// The replica's log as the service's thread sees it. Continuous backup reads every applied entry, and each query blocks
// this thread, so entries are kept as they pass, and others are fetched many at a time.

import type { Entry, History, LogIndex } from '../../../core/engine/raft/types.ts';
import type { ReplicaThread } from './calls.ts';

export class LogProxy {
  /** Sent before the entries that it describes, because a late or missing answer could pass for a fork. */
  history: History | undefined;
  /** Committed entries without a gap. */
  recent: readonly Entry[] = [];
  readonly #query: ReplicaThread['querySync'];

  constructor(query: ReplicaThread['querySync']) {
    this.#query = query;
  }

  entryAt(index: LogIndex): Entry | undefined {
    const known = this.recent[index - (this.recent[0]?.index ?? 0)];
    if (known !== undefined) return known;
    const committed = this.#query('committedFrom', index);
    if (committed?.length === 0) return this.#query('entryAt', index);
    this.recent = committed ?? this.recent;
    return committed?.[0];
  }
}
