// `kontiki recover` for the data directory of a node. Without the application's options, it takes the node's id and
// addresses from the data.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { LIBRARY_WORDING } from '../../core/base/advice/wording.ts';
import { invalid } from '../../core/base/check-options.ts';
import type { NodeId } from '../../core/engine/raft/types.ts';
import { DATABASE_DIR } from '../../core/engine/storage/set-aside.ts';
import type { MembershipVersion } from '../../core/members/address-book.ts';
import type { NamedLoss } from '../../core/replica/loss-report.ts';
import type { MemberProof } from '../../core/replica/peer-options.ts';
import { fileStorage } from '../../core/replica/system-storage.ts';
import { tcpTransport } from '../../core/replica/system-transport.ts';
import type { AnyStateMachine } from '../node/interfaces/state-machine.ts';
import { openRecovery } from '../node/open/recover-cluster.ts';
import { backupDirectory } from '../stores/system-backup-directory.ts';
import { memberAt } from './join/disk-members.ts';
import type { Variables } from './join/options.ts';
import { withVariables } from './join/variables.ts';

export interface DirectorySettings {
  /** Without certificates or a secret, the secret is that of the variables. */
  readonly proof: MemberProof;
  readonly variables: Variables;
  /** The member's name or id. Needed only if both its identity file and its log are lost. */
  readonly name?: string | undefined;
  readonly backupDir?: string | undefined;
  readonly acceptSecondCluster: boolean;
  /** Reads the database, if the directory has one. */
  readonly machine: AnyStateMachine | undefined;
}

export async function recoverDirectory(
  dataDir: string,
  settings: DirectorySettings,
  accept: (loss: NamedLoss) => boolean,
): Promise<boolean> {
  const { proof, variables, name, backupDir, acceptSecondCluster, machine } = settings;
  if (machine === undefined && existsSync(join(dataDir, DATABASE_DIR)))
    throw invalid(
      `only the application's state machine can read ${join(dataDir, DATABASE_DIR)}. Start the application with KONTIKI_RECOVER_FROM, or call recoverCluster() in it.`,
    );
  const { secret } = withVariables({ name: '', ...proof }, variables, existsSync).options;
  const options = {
    storage: fileStorage(dataDir),
    transport: tcpTransport({ ...proof, ...(secret !== undefined && { secret }) }),
    backups: backupDir ? { store: backupDirectory(backupDir) } : undefined,
    acceptSecondCluster,
    ...(machine && { machine }),
  };
  const recovery = await openRecovery(options, {
    nameOf,
    force: '--accept-second-cluster',
    ownId: membership => idOf(name, membership),
  });
  return recovery.run(accept);
}

/** A member of joinCluster() has the id of the name in its address. */
function nameOf(id: NodeId, { members }: MembershipVersion): string {
  const { address = '' } = members.get(id) ?? {};
  const named = /:\d+$/.test(address) ? memberAt(address) : null;
  return named?.id === id ? named.name : LIBRARY_WORDING.nameOf(id);
}

function idOf(name: string | undefined, membership: MembershipVersion): NodeId {
  const ids = [...membership.members.keys()];
  const id = ids.find(
    one => ids.length === 1 || name === String(one) || name === nameOf(one, membership),
  );
  if (id !== undefined) return id;
  throw invalid(
    `the identity file and the log are lost, so it is unknown whose data this is. Give --name, one of: ${ids.map(one => nameOf(one, membership)).join(', ')}.`,
  );
}
