// A backup store in memory, as a user would write one over a database.

import type { LineageRecord } from '../../src/core/members/lineage.ts';
import type { Backup, BackupSaveOptions, BackupStore } from '../../src/library/entry/index.ts';
import { CATALOGS, describeBackup } from '../../src/library/node/backups/catalog.ts';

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

/** Like backupDirectory(), it shows all backups and keeps lineage records. */
export class MemoryDirectory extends MemoryBackups {
  records: LineageRecord[] = [];
  fault: 'missing' | 'hanging' | 'read-only' | null = null;
  override load = () => super.load();

  constructor() {
    super();
    const reach = async () => {
      if (this.fault === 'hanging') await new Promise(() => {});
      if (this.fault === 'missing') throw new Error('not mounted');
    };
    const describe = async (bytes: Buffer, i: number) => ({
      ...(await describeBackup(bytes)),
      id: `${i}`,
    });
    const list = () => reach().then(() => Promise.all(this.saved.map(describe)));
    CATALOGS.set(this.load, {
      list,
      async *newestFirst() {
        yield* (await list()).reverse();
      },
      segments: () => ({ ...NO_SEGMENTS, folders: async () => [] }),
      removeRecord: async cluster => {
        this.records = this.records.filter(one => one.cluster !== cluster);
      },
      only: id => ({ load: async () => this.saved[Number(id)]! }),
      readRecords: () => reach().then(() => [...this.records]),
      writeRecord: async lineage => {
        if (this.fault !== null) throw new Error(this.fault);
        this.records = [...this.records.filter(one => one.cluster !== lineage.cluster), lineage];
      },
    });
  }
}

const NO_SEGMENTS = { list: noLog, read: noLog, write: noLog, remove: noLog, removeFolder: noLog };

function noLog(): never {
  throw new Error('this store is not for continuous backups');
}
