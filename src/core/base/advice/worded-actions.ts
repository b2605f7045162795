// The actions whose phrase names a setting, a command or a member, and so differs between library and server.

import type { Wording } from './wording.ts';

type Phrase = (words: Wording) => string;

const PHRASES = {
  useSameList: ({ list }) => `start all initial members with the same ${list}`,
  leaveOutPeer: ({ list }) => `leave it out of ${list} on all nodes`,
  declareVoters: ({ list }) => `start them, and list all members in ${list}`,
  joinExisting: ({ otherClusterId }) => otherClusterId!,
  replaceKey: ({ ifExpected }) => ifExpected!,
  returnAfterRemoval: ({ afterRemoval }) => afterRemoval,
  moveDivergedData: ({ rejoining }) => `move this data directory away and ${rejoining}`,
  moveUnlistedData: ({ rejoining }) =>
    `move this data directory away and ${rejoining}. If the others run on old copies of their data, this directory may have writes that they lack`,
  mergeClusters: ({ list }) =>
    `choose one, stop the members of the other, move their data directories away, and start them with all members in ${list}`,
  recoverFromSurvivor: ({ recovery }) => `recover from one member that has the data: ${recovery}`,
  recoverFromThis: ({ recovery }) =>
    `stop all members, run ${recovery} on this one, and start the others with empty directories`,
  recoverOldCluster: ({ recovery }) =>
    `stop all members of both, and use ${recovery} on the old member with the newest data`,
  recoverFromLogs: ({ recovery }) =>
    `stop them, and use ${recovery} on each to see what its log can rebuild`,
  shareBackups: words =>
    `set ${words.backups} on all of them, to a shared location or to copies with the same newest backup. If one of them has ${words.restoreFrom('NAME')}, give that to all`,
  chooseBackup: words => `start all members with ${words.restoreFrom('NAME')}`,
  restoreOtherHistory: words =>
    `to keep another history, stop all members, move their data directories away, and start them with ${words.restoreFrom('HISTORY@LAST_INDEX')}`,
  allowEmptyOnce: ({ refuseEmpty }) => `start it once without ${refuseEmpty}`,
  markRehearsal: ({ rehearsal }) => `set ${rehearsal}`,
} satisfies Record<string, Phrase>;

export type WordedAction =
  | { readonly action: keyof typeof PHRASES }
  | {
      readonly action:
        | 'addMember'
        | 'replaceMember'
        | 'restartPeer'
        | 'restartOtherId'
        | 'removeFromThis'
        | 'removeFromOther';
      readonly node: number;
    }
  | {
      readonly action: 'ignoreSuccessors' | 'ignoreOriginals' | 'ignoreForeign' | 'ignoreHistories';
      readonly clusters: readonly number[];
    }
  /** `clusters`: all that have to be ignored; empty if that setting needs no change. */
  | {
      readonly action: 'restoreOnPurpose';
      readonly backup: string;
      readonly clusters: readonly number[];
    }
  | { readonly action: 'restoreFrom'; readonly backup: string }
  /** `restores`: the node has a backup location from which it would restore. */
  | { readonly action: 'supplyData'; readonly restores: boolean };

export function wordedPhrase(one: WordedAction, words: Wording): string {
  switch (one.action) {
    case 'addMember':
      return words.add(one.node);
    case 'replaceMember':
      return words.replace(one.node);
    case 'restartPeer':
      return `restart ${words.nameOf(one.node)}`;
    case 'restartOtherId':
      return words.otherMemberId!(one.node);
    case 'removeFromThis':
      return `remove ${words.nameOf(one.node)} from this one`;
    case 'removeFromOther':
      return `keep the data, and remove ${words.nameOf(one.node)} from that one`;
    case 'ignoreSuccessors':
    case 'ignoreOriginals':
      return `stop the ${one.action === 'ignoreSuccessors' ? 'newer' : 'older'} cluster, move its data directories away, and start all members with ${words.ignoreClusters(one.clusters)} in addition to any clusters that they ignore already`;
    case 'ignoreHistories':
      return `stop any clone, and restart the members one at a time with ${words.ignoreClusters(one.clusters)} in addition to any clusters that they ignore already`;
    case 'ignoreForeign':
      if (one.clusters.length === 0) return 'give it a backup location of its own';
      // A choice acts again once the cluster that was restored from it is ignored.
      return `give it a backup location of its own, or start it with ${words.ignoreClusters(one.clusters)} and without ${words.restoreFrom('NAME')}`;
    case 'restoreOnPurpose':
      return `stop all members, move their data directories away, and start them with ${words.restoreFrom(one.backup)}${one.clusters.length === 0 ? '' : ` and ${words.ignoreClusters(one.clusters)}`}`;
    case 'restoreFrom':
      return `start all members with ${words.restoreFrom(one.backup)}`;
    case 'supplyData':
      return `bring back the members' data, or ${one.restores ? 'put a backup into the backup location' : `set ${words.backups} to a location with a backup, without ${words.noRestore}`}`;
    default:
      return PHRASES[one.action](words);
  }
}
