// The configuration in effect at each index at which a snapshot may still be taken.

import type { Configuration, LogIndex, PersistentState, SnapshotMeta } from '../../raft/types.ts';

type IndexedConfig = Pick<SnapshotMeta, 'config' | 'configIndex'>;

/** Remembers which configuration was in effect at each index at which a snapshot may still be taken. */
export class ConfigHistory {
  /** Each configuration is in force from its index on; the oldest first, never empty. */
  #configs: IndexedConfig[];

  /** Loads the recovered configurations up to the machine's applied index. */
  constructor({ snapshot, entries }: PersistentState, applied: LogIndex) {
    this.#configs = [{ config: snapshot.config, configIndex: snapshot.configIndex }];
    for (const { index, config } of entries)
      if (config !== null && index > snapshot.last.index && index <= applied)
        this.add(index, config);
  }

  add(configIndex: LogIndex, config: Configuration): void {
    this.#configs.push({ config, configIndex });
  }

  /** A snapshot replaced the log, so earlier configurations are no longer needed. */
  restart(configIndex: LogIndex, config: Configuration): void {
    this.#configs = [{ config, configIndex }];
  }

  at(index: LogIndex): IndexedConfig {
    return this.#configs.findLast(({ configIndex }) => configIndex <= index) ?? this.#configs[0]!;
  }

  forgetBefore(index: LogIndex): void {
    while (this.#configs.length > 1 && this.#configs[1]!.configIndex <= index)
      this.#configs.shift();
  }
}
