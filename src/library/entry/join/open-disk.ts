// Opens the node of joinCluster({ dataDir }).

import { existsSync, mkdtempSync, realpathSync, rmSync } from 'node:fs';
import { networkInterfaces, tmpdir } from 'node:os';
import { isAbsolute, join, resolve } from 'node:path';
import { invalid } from '../../../core/base/check-options.ts';
import { KontikiError, messageOf } from '../../../core/base/errors.ts';
import { hasCode } from '../../../core/base/files.ts';
import type { Logger } from '../../../core/base/log.ts';
import { isInside } from '../../../core/base/system-path.ts';
import { readIdentity } from '../../../core/engine/storage/identity.ts';
import { DATABASE_DIR } from '../../../core/engine/storage/set-aside.ts';
import { NodeDisk } from '../../../core/engine/storage/system/disk.ts';
import type { TransportKind } from '../../../core/replica/kinds.ts';
import { fileStorage } from '../../../core/replica/system-storage.ts';
import { memoryTransport, tcpTransport } from '../../../core/replica/system-transport.ts';
import { formatAddress, isLoopback, parseAddress } from '../../../core/transport/address.ts';
import { MemoryNetwork } from '../../../core/transport/memory.ts';
import { isDurable } from '../../node/interfaces/durable-state-machine.ts';
import { noMachine } from '../../node/interfaces/no-machine.ts';
import type { AnyStateMachine } from '../../node/interfaces/state-machine.ts';
import { TRANSACTION_ENGINE } from '../../node/interfaces/transaction-engine.ts';
import type { OpenOptions } from '../../node/open/open-node.ts';
import { nodeSurroundings } from '../../node/open/system-surroundings.ts';
import type { KontikiNode } from '../../node/runtime/node.ts';
import { identityOf } from '../../stores/store-identity.ts';
import { openFixedNode } from '../open-fixed-node.ts';
import {
  DISK_GUIDE,
  type DiskMembers,
  idOfName,
  loneMember,
  SCRIPT_ADVICE,
} from './disk-members.ts';
import { memberOptionsOf, namedMembersOf } from './disk-settings.ts';
import { DRAIN_MS } from './hosting.ts';
import { type AnyJoinOptions, nodeOptionsOf } from './options.ts';
import { recoverAtStart } from './recover-at-start.ts';

type Node = KontikiNode<AnyStateMachine>;

/**
 * Opens the node of joinCluster() with a `dataDir`.
 * @param signal Ends the wait of a damaged or removed node for its cluster.
 */
export async function openOnDisk(
  options: AnyJoinOptions,
  planned: DiskMembers,
  logger: Logger,
  signal: AbortSignal,
  recoverFrom?: string,
): Promise<Node> {
  const { dataDir, runJobs, leaseReads, refuseEmptyCluster = false, drainMs = DRAIN_MS } = options;
  checkBackupPlace(options);
  const { address: _, ...shared } = nodeOptionsOf(options);
  const { members, settings } = await diskSetUp(options, planned);
  const all = {
    machine: noMachine(),
    ...shared,
    ...settings,
    logger,
    refuseEmptyCluster,
    drainMs,
    ...(runJobs !== undefined && { runJobs }),
    ...(leaseReads !== undefined && { leaseReads }),
  } as OpenOptions<AnyStateMachine>;
  if (recoverFrom !== undefined) await recoverAtStart(recoverFrom, members, dataDir!, all);
  let node: Node | undefined;
  const named = namedMembersOf(
    members,
    id => node?.members.list().find(one => one.id === id)?.address,
  );
  // A node without peers has no connections, and nobody waits for it.
  const thread = members.declared !== null && options.thread;
  try {
    node = await openFixedNode(all, { ...nodeSurroundings(), signal, named }, thread);
  } catch (error) {
    if (
      error instanceof KontikiError &&
      error.code === 'STORAGE_CORRUPT' &&
      lacksItsMachine(options)
    )
      throw mismatch(
        `${resolve(dataDir!)} has a database, but \`machine\` is no SQLite state machine. Start the release that has written the data. If this one is right, the data is damaged: ${messageOf(error)}`,
      );
    const isHeld = error instanceof KontikiError && hasCode(error.cause, 'LOCKED');
    if (isHeld && TRANSACTION_ENGINE in all.machine) {
      const text = `another node is running on ${resolve(dataDir!)}. To restart the service, stop that node first. ${SCRIPT_ADVICE}`;
      throw new KontikiError(error.code, error.outcome, text);
    }
    const stored = await storedIdentity(dataDir!);
    const isMismatch = error instanceof KontikiError && error.code === 'STORAGE_MISMATCH';
    if (!isMismatch || stored === null || stored.nodeId === members.self.id) throw error;
    const owner = named.words.nameOf(stored.nodeId);
    throw mismatch(
      `${resolve(dataDir!)} holds the data of ${owner}, but this process is ${members.self.name}. Mount this member's own volume, or move the directory away if other members have the data. A member can't be renamed, and one that began without peers has the host name of its first start. To move data to new names, restore a backup with KONTIKI_RESTORE_FROM.`,
    );
  }
  const count = node.members.list().length;
  if (planned.declared !== null || count <= 1) return node;
  await node.close();
  throw invalid(
    `${resolve(dataDir!)} belongs to a cluster of ${count} members, but this process has no peers. Set KONTIKI_PEERS and KONTIKI_SECRET as on the other members. ${DISK_GUIDE}`,
  );
}

function lacksItsMachine({ machine, dataDir }: AnyJoinOptions): boolean {
  return !(machine && isDurable(machine)) && existsSync(join(dataDir!, DATABASE_DIR));
}

/** Opens an isolated node in a temporary directory that ends with it, because such a node must not touch `dataDir`. */
export async function openIsolatedOnDisk(
  options: AnyJoinOptions,
  logger: Logger,
  signal: AbortSignal,
): Promise<Node> {
  const dataDir = mkdtempSync(join(tmpdir(), 'kontiki-isolated-'));
  const remove = (): void => {
    process.off('exit', remove);
    rmSync(dataDir, { recursive: true, force: true });
  };
  process.on('exit', remove);
  const opening = openOnDisk({ ...options, dataDir }, loneMember('localhost'), logger, signal);
  opening
    .then(node => node.closed)
    .finally(remove)
    .catch(() => {});
  return opening;
}

/** The identity, storage and transport of the node. Rejects if the directory belongs to another service. */
export async function diskSetUp(options: AnyJoinOptions, planned: DiskMembers) {
  const { name, dataDir } = options;
  const stored = await storedIdentity(dataDir!);
  // A salvage without the identity file and the log leaves the id 0.
  if (stored !== null && ![0, idOfName(name)].includes(stored.clusterId))
    throw mismatch(
      `${resolve(dataDir!)} was created with another \`name\` than ${JSON.stringify(name)}, or by createNode(). Use that name, or another directory. To move data to a new name, restore a backup with KONTIKI_RESTORE_FROM.`,
    );
  // Among peers the name decides the id, so that a copy of a volume can't run as a second replica of its member.
  const keepsId = planned.declared === null && stored !== null;
  const members = keepsId ? { ...planned, self: { ...planned.self, id: stored.nodeId } } : planned;
  const settings = {
    ...memberOptionsOf(name, members),
    storage: fileStorage(dataDir!),
    transport: transportOf(options, members),
  };
  return { members, settings };
}

/** A restore begins by moving the data directory away, and a lost volume would take the backups along. */
function checkBackupPlace({ backups, dataDir }: AnyJoinOptions): void {
  const place = backups?.store && identityOf(backups.store);
  if (!place || !isAbsolute(place)) return;
  if (!isInside(place, existsSync(dataDir!) ? realpathSync(dataDir!) : dataDir!)) return;
  throw invalid(
    `the backup directory ${place} is inside dataDir. Choose a directory on another volume.`,
  );
}

/**
 * Reads the identity in a data directory, if it has one. Null also if the file can't be read: opening the storage then
 * reports or repairs that.
 */
export async function storedIdentity(dataDir: string) {
  const disk = new NodeDisk(dataDir);
  try {
    return await readIdentity(disk, await disk.list(''));
  } catch {
    return null;
  }
}

function transportOf(
  { secret, tls }: AnyJoinOptions,
  { self, declared }: DiskMembers,
): TransportKind {
  if (declared === null) return memoryTransport(new MemoryNetwork({ schedule: setImmediate }));
  const { host, port } = parseAddress(self.address);
  // A pod's name may not resolve yet, or to its previous address, and Debian resolves a host's own name to loopback.
  const listen = isLoopback(host) ? self.address : formatAddress({ host: anyHost(), port });
  return tcpTransport({
    listen,
    ...(secret !== undefined && { secret }),
    ...(tls !== undefined && { tls }),
  });
}

/** `::` accepts IPv4 too, but needs a kernel with IPv6. */
function anyHost(): string {
  const addresses = Object.values(networkInterfaces()).flat();
  return addresses.some(one => one?.family === 'IPv6') ? '::' : '0.0.0.0';
}

function mismatch(text: string): KontikiError {
  return new KontikiError('STORAGE_MISMATCH', 'not-applied', text);
}
