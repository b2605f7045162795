// The server's flags and commands, as messages name them.

import type { Wording } from '../../../core/base/advice/wording.ts';
import type { ServerConfig } from './config.ts';
import { clusterName } from './identity.ts';

/**
 * The directory has to be emptied again, because it now holds the old id, which the peers associate with the old key.
 */
const NEW_KEY =
  '`member remove` it and all other lost members, `member add` it, stop it, empty its --data-dir, and start it ' +
  'again with --initial-cluster-state existing';

const AUTO_TLS_WORDS = {
  takeBack: `Its key for --peer-auto-tls is gone too: ${NEW_KEY}. That works`,
  ifExpected: `If it was a member before, its key for --peer-auto-tls is new, and is refused: ${NEW_KEY}`,
};

export function wordsFor(config: ServerConfig, nameOf: (member: number) => string): Wording {
  return {
    ...(config.peerAutoTls !== null && AUTO_TLS_WORDS),
    nameOf,
    list: '--initial-cluster',
    admits:
      'a leader that runs with --auto-members adds it, provided that the upgrade of the cluster is finished (`kontiki upgrade`)',
    add: id => `Its members have to add ${nameOf(id)} first. If they have, check its flags`,
    replace: id => `The members have to replace ${nameOf(id)}`,
    afterRemoval: config.autoMembers
      ? 'With --auto-members it joins again once it is declared'
      : 'If a new replica has taken its place, stop that one first. Then move the files of --data-dir away and start the ' +
        'server again: it is taken back, or says who has to add it',
    rejoining: 'start the server again',
    recovery: '`kontiki recover`',
    backups: '--backup-dir',
    noRestore: '--auto-restore=false',
    refuseEmpty: '--refuse-empty-cluster',
    restoreFrom: id => `--restore-from=${id}`,
    ignoreClusters: clusters => `--backup-ignore-clusters=${clusters.map(clusterName).join()}`,
    rehearsal: '--rehearsal',
    token: '--initial-cluster-token',
    clusterName,
    otherClusterId:
      'Check --initial-cluster and --initial-cluster-token. If this member has lost its disk and belongs to that ' +
      'cluster, stop it, and start it with --initial-cluster-state existing while another ' +
      "member runs: it then learns the cluster's id, also after a restore with another token",
    otherMemberId: id =>
      `If ${nameOf(id)} is empty too, restart it, without --initial-cluster-state existing: it may have taken its id from a cluster that is gone`,
  };
}
