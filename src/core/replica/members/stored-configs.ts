// Reads the configurations, with their address books, from a node's log and state machine.

import { CONFIG_DATA } from '../../engine/driver/apply/apply-batch.ts';
import type { Machine } from '../../engine/driver/machine.ts';
import { NO_DATA } from '../../engine/raft/types.ts';
import type { LogStore } from '../../engine/storage/log-store.ts';
import type { ConfigEntry } from '../../members/address-book.ts';

/** The stored configurations, oldest first: the one at the log's snapshot, then those in later entries. */
export function configsIn(store: LogStore, machine: Pick<Machine, 'bookkeeping'>): ConfigEntry[] {
  const { recovered } = store;
  if (recovered === null) return [];
  const { config, configIndex, last } = recovered.snapshot;
  const first = { index: configIndex, config, data: storedBook(machine) };
  const later = recovered.entries.filter(
    ({ kind, index }) => kind === 'config' && index > last.index,
  );
  return [first, ...later];
}

export function storedBook(machine: Pick<Machine, 'bookkeeping'>): Uint8Array {
  const [stored] = machine.bookkeeping(CONFIG_DATA);
  return stored?.[1] ?? NO_DATA;
}
