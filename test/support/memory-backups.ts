// A backup store in memory, as a user would write one over a database.

import type { Backup, BackupSaveOptions, BackupStore } from '../../src/node/index.ts';

export async function bytesOf(pieces: AsyncIterable<Uint8Array>): Promise<Buffer> {
  const all: Uint8Array[] = [];
  for await (const piece of pieces) all.push(piece);
  return Buffer.concat(all);
}

export class MemoryBackups implements BackupStore {
  /** Oldest first. */
  saved: Buffer[] = [];
  loads = 0;

  async save(backup: Backup, { keep = 100 }: Partial<BackupSaveOptions> = {}): Promise<void> {
    const bytes = await bytesOf(backup);
    this.saved = [...this.saved, bytes].slice(-keep);
  }

  async load(): Promise<Uint8Array | null> {
    this.loads += 1;
    return this.saved.at(-1) ?? null;
  }
}
