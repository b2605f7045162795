// The database's part in a salvage (replica/salvage.ts): verifies it, and brings it to the last intact entry.

import { renameDurably } from '../../../core/base/durable-files.ts';
import { messageOf } from '../../../core/base/errors.ts';
import { join } from '../../../core/base/path.ts';
import { replayEntries } from '../../../core/engine/driver/apply/rebuild.ts';
import { stateMarkOf } from '../../../core/engine/driver/apply/state-mark.ts';
import { diskProblemOf } from '../../../core/engine/driver/errors.ts';
import type { Entry, SnapshotMeta } from '../../../core/engine/raft/types.ts';
import type { Evidence } from '../../../core/members/fork.ts';
import { storedBook } from '../../../core/replica/members/stored-configs.ts';
import type {
  DatabaseState,
  Inspection,
  SalvagedLog,
  SalvagePlan,
} from '../../../core/replica/salvage.ts';
import { type Replacement, TABLE_COUNT, Table, ZERO_POSITION } from '../../kv/backend/backend.ts';
import { MemoryBackend } from '../../kv/backend/memory.ts';
import { EMPTY } from '../../kv/bytes.ts';
import { responseCacheCodec, SESSIONS_MAX } from '../../kv/commands/session-responses.ts';
import { KvMachine } from '../../kv/kv-machine.ts';
import type { DatabaseHost } from '../../kv/lmdb/host.ts';
import { openDatabase } from '../../kv/lmdb/open.ts';
import { readImage } from '../../kv/mvcc/snapshot-stream.ts';
import { restoredRevision } from '../backup/restored-revision.ts';
import { ServerMachine } from '../member/machine.ts';
import { decodeMember, MEMBER_PREFIX } from '../member/members.ts';
import { verifyTable } from './open-kv.ts';

/** The replay waits for the disk if this much is unflushed, and checks that after each step. */
const BACKLOG_BYTES_MAX = 16 * 1024 * 1024;
const ENTRIES_PER_STEP = 1024;

export interface ExaminedDatabase extends DatabaseState {
  readonly names: ReadonlyMap<number, string>;
  readonly hasWideIds: boolean;
}

const NO_DATABASE: ExaminedDatabase = {
  applied: ZERO_POSITION,
  book: EMPTY,
  names: new Map(),
  hasWideIds: true,
  damage: null,
};

/**
 * Examines a member's database for its state and for damage.
 * @param verifies Decides from the address book whether all records are read, which is slow for a large database.
 */
export async function examineDatabase(
  host: DatabaseHost,
  directory: string,
  verifies: (book: Uint8Array) => boolean,
): Promise<ExaminedDatabase> {
  // Opening would create a database.
  if (!hasDataFile(host, directory)) return NO_DATABASE;
  try {
    const backend = await openDatabase(host, directory, () => {});
    try {
      const kv = new KvMachine(backend);
      const book = storedBook(kv);
      if (verifies(book)) verify(kv);
      return { applied: kv.applied, book, ...membersIn(kv), damage: null };
    } finally {
      await backend.close();
    }
  } catch (error) {
    if (diskProblemOf(error) !== 'damaged') throw error;
    return { ...NO_DATABASE, damage: messageOf(error) };
  }
}

/** Reads only the position, the leadership mark and the address book, so that damage in other records hides nothing. */
export async function databaseHistory(host: DatabaseHost, directory: string): Promise<Evidence> {
  if (!hasDataFile(host, directory))
    return { committed: [], marks: [], books: [], end: ZERO_POSITION };
  const backend = await openDatabase(host, directory, () => {}, { acceptsDamage: true });
  try {
    const kv = new KvMachine(backend);
    const { applied } = kv;
    const mark = stateMarkOf(kv);
    // Until its first leader writes, a restored database may hold a mark of the cluster that it came from.
    const marks = mark?.term === applied.term && mark.index <= applied.index ? [mark] : [];
    return { committed: [...marks, applied], marks, books: [storedBook(kv)], end: applied };
  } finally {
    await backend.close();
  }
}

function hasDataFile(host: DatabaseHost, directory: string): boolean {
  if (!host.files.existsSync(directory)) return false;
  const sizeIn = (state: string) =>
    host.files.statSync(join(directory, state, 'data.mdb'))?.size ?? 0;
  return host.files
    .readdirSync(directory)
    .some(name => name.startsWith('state-') && sizeIn(name) > 0);
}

function verify({ store }: KvMachine): void {
  for (let table = 0; table < TABLE_COUNT; table++) verifyTable(store.backend, table as Table);
}

function membersIn(kv: KvMachine): Pick<ExaminedDatabase, 'names' | 'hasWideIds'> {
  const members = [...kv.bookkeeping(MEMBER_PREFIX)].flatMap(([, one]) => decodeMember(one) ?? []);
  return {
    names: new Map(members.map(({ id, name }) => [id, name])),
    hasWideIds: members.every(({ wideIds }) => wideIds),
  };
}

/** Reads the address book from a snapshot file, without keeping the keys in memory. */
export async function bookInSnapshot(
  inspection: Inspection,
  meta: SnapshotMeta,
): Promise<Uint8Array> {
  const backend = new MemoryBackend();
  const replace = async (): Promise<Replacement> => {
    const all = await backend.replace();
    return {
      put: (table, key, value) => void (table === Table.META && all.put(table, key, value)),
      drain: () => all.drain(),
      finish: at => all.finish(at),
      abandon: () => all.abandon(),
    };
  };
  await readSnapshot(inspection, meta, content =>
    readImage({ replace }, meta.last, content, () => {}),
  );
  return storedBook(new KvMachine(backend));
}

/**
 * Applies the intact entries, and advances the revision as a restore does: even the complete data of an only voter may be
 * an old copy. The new log starts after that state, so that other members receive it as a snapshot.
 */
export async function salvageDatabase(
  host: DatabaseHost,
  memberDirectory: string,
  inspection: Inspection,
  plan: SalvagePlan,
  added: readonly Entry[],
): Promise<SalvagedLog> {
  const directory = join(memberDirectory, 'db');
  const { source } = plan.salvage;
  const { snapshot, entries } = plan.state;
  if (source !== 'database' && host.files.existsSync(directory)) {
    renameDurably(host, directory, join(plan.salvage.keptIn, 'db'));
    host.files.syncDirectorySync(memberDirectory);
  }
  const kv = new KvMachine(await openDatabase(host, directory, () => {}));
  try {
    if (source === 'snapshot')
      await readSnapshot(inspection, snapshot, content => kv.restore(snapshot.last, content));
    await applyAll(host, kv, entries);
    const { revision } = kv.store;
    kv.store.skipRevisions(restoredRevision(revision, host.clock.wall()) - revision);
    kv.commit(kv.applied, new Map());
  } finally {
    await kv.close();
  }
  const { config, index: configIndex } = plan.membership;
  return { snapshot: { last: kv.applied, config, configIndex }, entries: added };
}

async function applyAll(
  host: DatabaseHost,
  kv: KvMachine,
  entries: readonly Entry[],
): Promise<void> {
  const first = entries[0]?.index ?? 0;
  const parts = {
    machine: new ServerMachine(kv, () => {}),
    clock: host.clock,
    replies: responseCacheCodec,
    sessionsMax: SESSIONS_MAX,
    entryAt: (index: number) => entries[index - first],
    isStopped: () => false,
  };
  for (let done = 0; done < entries.length;) {
    done = Math.min(entries.length, done + ENTRIES_PER_STEP);
    await replayEntries(parts, entries[done - 1]!);
    if (kv.backlogBytes > BACKLOG_BYTES_MAX) await kv.flush();
  }
}

async function readSnapshot(
  inspection: Inspection,
  meta: SnapshotMeta,
  read: (content: AsyncIterable<Uint8Array>) => Promise<void>,
): Promise<void> {
  const reader = (await inspection.openSnapshot(meta))!;
  await read(reader.content()).finally(() => reader.close());
}
