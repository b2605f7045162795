// The backup store and the source of an import stay in the service's thread. The replica's thread reads from them by RPC.

import type { BackupLocation } from '../../../core/replica/backup-location.ts';
import type { ImportContext, ImportSource } from '../interfaces/import-source.ts';
import type { NodeCalls, RestoreCalls } from './calls.ts';
import type { RpcChannel } from './rpc.ts';
import { readRemoteStream, type SnapshotStreams, type StreamCalls } from './snapshot-stream.ts';

/**
 * Answers the calls of the replica's thread to the backup location.
 * @param stopped Aborted when the node has stopped.
 */
export function serveBackupLocation(
  source: BackupLocation,
  streams: SnapshotStreams,
  stopped: AbortSignal,
): RestoreCalls {
  return {
    listBackups: chosen => source.list(stopped, chosen),
    verifyBackup: id => source.verify(id, stopped),
    readRecords: () => source.readRecords(stopped),
    writeRecord: lineage => source.writeRecord(lineage),
    async openBackup(request) {
      const { index, content } = await source.open(request, stopped);
      return { index, content: streams.openStream(content) };
    },
  };
}

export function backupLocationProxy(rpc: RpcChannel<RestoreCalls & StreamCalls>): BackupLocation {
  return {
    list: (_, chosen) => rpc.call('listBackups', chosen),
    verify: id => rpc.call('verifyBackup', id),
    readRecords: () => rpc.call('readRecords'),
    writeRecord: lineage => rpc.call('writeRecord', lineage),
    async open(request) {
      const { index, content } = await rpc.call('openBackup', request);
      return { index, content: readRemoteStream(rpc, content) };
    },
  };
}

export function serveImportSource(
  source: ImportSource,
  streams: SnapshotStreams,
  context: ImportContext,
): Pick<NodeCalls, 'openImport'> {
  return { openImport: () => streams.openStream(source.read(context)) };
}

export function importSourceProxy(rpc: RpcChannel<NodeCalls>, name: string): ImportSource {
  return {
    name,
    async *read() {
      yield* readRemoteStream(rpc, await rpc.call('openImport'));
    },
  };
}
