// Opens the key-value store. A corrupt database is moved aside and rebuilt, either from the local snapshot and log or
// from a snapshot sent by the leader (docs/adr/0020). If neither is possible, it is left for the operator.

import { messageOf } from '../../../core/base/errors.ts';
import { diskProblemOf } from '../../../core/engine/driver/errors.ts';
import { hasOtherVoters } from '../../../core/engine/driver/recovery.ts';
import type { NodeId, PersistentState, SnapshotMeta } from '../../../core/engine/raft/types.ts';
import { Table, type View } from '../../kv/backend/backend.ts';
import { EMPTY } from '../../kv/bytes.ts';
import { KvMachine } from '../../kv/kv-machine.ts';
import type { DatabaseHost } from '../../kv/lmdb/host.ts';
import { openDatabase } from '../../kv/lmdb/open.ts';
import type { Logger } from '../config/logger.ts';

/** The member's Raft state, which is stored outside the database. */
interface RaftState {
  readonly identity: { readonly nodeId: NodeId };
  /** Null when the log is new. */
  readonly recovered: PersistentState | null;
  readonly newestSnapshot: SnapshotMeta | null;
}

type KvHost = DatabaseHost & { readonly oldSpaceBytes: number };

export async function openKv(
  host: KvHost,
  directory: string,
  log: RaftState,
  logger: Logger,
): Promise<KvMachine> {
  const open = () => openVerified(host, directory, logger);
  try {
    return await open();
  } catch (error) {
    if (diskProblemOf(error) !== 'damaged' || !isReplaceable(log)) throw error;
    const kept = `${directory}.damaged`;
    await host.files.rmTree(kept);
    await host.files.rename(directory, kept);
    const fields = { error: messageOf(error), kept };
    logger.warn('the database is damaged: it is moved aside and rebuilt', fields);
    return open();
  }
}

/** The start goes on to read members, users and sessions. Damage there has to show while the database can be replaced. */
async function openVerified(host: KvHost, directory: string, logger: Logger): Promise<KvMachine> {
  const backend = await openDatabase(host, directory, text => logger.info(text));
  try {
    const kv = new KvMachine(backend, { heapBytes: host.oldSpaceBytes });
    verifyTable(backend, Table.META);
    return kv;
  } catch (error) {
    await backend.close().catch(() => {});
    throw error;
  }
}

/** Reads every record, which checks its checksum. */
export function verifyTable(view: View, table: Table): void {
  const cursor = view.scan(table, EMPTY, null);
  try {
    while (cursor.next());
  } finally {
    cursor.close();
  }
}

function isReplaceable({ identity, recovered, newestSnapshot }: RaftState): boolean {
  if (recovered === null) return false;
  const { index } = recovered.snapshot.last;
  const hasAll = index === 0 || (newestSnapshot !== null && newestSnapshot.last.index >= index);
  return hasAll || hasOtherVoters(identity.nodeId, recovered);
}
