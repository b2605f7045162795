// `kontiki recover`: turns one member's data into a single-member cluster after a permanent loss of quorum.

import { join } from 'node:path';
import { escapeControls } from '../../base/escape.ts';
import { KvMachine } from '../../kv/kv-machine.ts';
import { openDatabase } from '../../kv/lmdb/open.ts';
import { startError } from '../../replica/driver/errors.ts';
import { forceNewCluster, type Loss, newestVersion } from '../../replica/lost-quorum.ts';
import { configsIn } from '../../replica/members/stored-configs.ts';
import { fileStorage } from '../../replica/system-storage.ts';
import { type MemberProof, tcpLinks } from '../../replica/system-transport.ts';
import { ConfigError } from '../config/config.ts';
import { decodeMember, MEMBER_PREFIX } from '../member/members.ts';
import { hasMember, memberDir } from './data-dir.ts';
import { queryOnlyLinks } from './peer-keys.ts';
import { claimLog } from './wal-dir.ts';

/** The possible data loss, with a lookup for member names. */
export interface NamedLoss extends Loss {
  nameOf(id: number): string;
}

export interface RecoverySettings {
  /** The server's peer credentials. Without them the other members do not answer. */
  readonly proof: MemberProof;
  readonly peerAutoTls?: boolean;
  readonly acceptSecondCluster: boolean;
}

/** See recoverCluster(). Rejects with a ConfigError or a KontikiError. */
export async function recoverData(
  dataDir: string,
  { proof, peerAutoTls, acceptSecondCluster }: RecoverySettings,
  accept: (loss: NamedLoss) => boolean | Promise<boolean>,
): Promise<boolean> {
  if (!hasMember(dataDir)) throw new ConfigError(`there is no member's data in ${dataDir}`);
  const links = tcpLinks(proof, queryOnlyLinks(peerAutoTls ? {} : null));
  const dir = memberDir(dataDir);
  claimLog(dir);
  const log = () => {};
  const request = { trailingEntries: Number.MAX_SAFE_INTEGER, log, isAnyNode: true };
  const store = await fileStorage(dir)
    .open({ clusterId: 0, nodeId: 0 }, request)
    .catch(error => Promise.reject(startError(error)));
  const kv = new KvMachine(await openDatabase(join(dir, 'db'), log));
  const page = newestVersion(store, configsIn(store, kv));
  const names = new Map<number, string>();
  for (const [, value] of kv.bookkeeping(MEMBER_PREFIX)) {
    const member = decodeMember(value);
    if (member !== null) names.set(member.id, member.name);
  }
  await kv.close();
  if (kv.applied.index < (store.recovered?.snapshot.last.index ?? 0)) {
    await store.close();
    throw new ConfigError(`the database in ${dataDir} is incomplete: choose another member`);
  }
  const nameOf = (id: number) => escapeControls(names.get(id) || id.toString(16));
  const identity = { ...store.identity, address: '127.0.0.1:0', log };
  const transport = links.create(identity);
  const words = { nameOf, force: '--accept-second-cluster' };
  const choices = { acceptSecondCluster, random: Math.random };
  const parts = { store, transport, membership: page, ...choices, ...words };
  return forceNewCluster(parts, loss => accept({ ...loss, nameOf }));
}
