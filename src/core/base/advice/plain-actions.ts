// The actions whose phrase is the same for library and server, or that only the server advises.

import { shellWord } from '../shell-word.ts';

const MEMBERS = {
  startDownMembers: 'start the members that are down, or repair the network',
  startUnreachableMember: 'start the member, or repair its network. The command checks its port',
  startOtherMembers: 'start the other members if they are down',
  startInitialMembers: 'start its initial members first',
  startDeclaredMembers: 'start the declared members',
  startSilentPeer: 'start it, or fix this error',
  startMemberWithState: 'start a member that has it',
  startAnyMember: 'start one of its members',
  startMembersToJoin: 'start them first, or correct --initial-cluster',
  startOthersFirst: 'start them, and then this node',
  stopDuplicate: 'stop one of them',
  stopIfUnlisted: 'stop it if the others have a leader and do not list it',
  stopIfScalingDown: 'stop this node if the cluster is being scaled down',
  keepAllMembers:
    'run `kontiki member scale-down --keep NAME,NAME,...` with the names of all members, including this one',
  rollOutList:
    'run `kontiki member scale-down --keep NAME,...` and give every member the new list, as helm upgrade does',
  replaceLostMember: 'remove it with `kontiki member remove` and add a new one',
  removeAndAdd:
    'remove this member from the cluster, and add it again with an empty data directory',
  replaceDoubleVoter:
    'find the member that voted twice: was an old copy of its --data-dir put back, or its disk lost?\nremove that member, and add it again with an empty --data-dir\nthen start this server again',
  useTokenOfRestore:
    'start it with the token of the restore, or with --initial-cluster-state existing',
} as const;

const DATA = {
  lookForDisks: 'look for their disks',
  mountLogDisk:
    'mount its disk, or set --wal-dir to the directory into which it was copied. --auto-repair does not act on this, because the disk may only be unmounted',
  rejoinEmpty: 'stop this node, empty its data directory, and start it again',
  startAsInitial: 'move this data directory away, and start this node as an initial member',
  startEmpty: 'start the member with an empty --data-dir',
  moveIgnoredData: 'check that the right volume is mounted, or move this data directory away',
  moveOutvotedData:
    'then stop it, move its --data-dir away, and start it again, or let --auto-repair do so',
  moveReplacedData:
    'stop the members with this data, move their data directories away, and start them: they join it, or restore its newest backup',
  removeState:
    'restore both from the same copy, or remove the state if other members run: they will send theirs',
  repairOrReplace: 'start this node with automatic repair, or replace it',
  autoRepair:
    'start this server again with --auto-repair, and it copies their data. Restart no other member until then, also not by a rollout',
  autoRepairOutvoted: 'start it again with --auto-repair, and its cluster replaces it',
  compareKeys:
    'compare their keys, then remove the member whose keys are wrong, and add it again with an empty --data-dir',
  copyBothSides:
    'copy the --data-dir of this member and of the leader: each may have writes that the other lacks\nchoose one of the two ways above; docs/operate/divergence.md has the steps',
  copyAgain: 'copy it again from a server that is stopped',
} as const;

const CLUSTERS = {
  chooseCluster:
    'choose one of them, stop all members of the other, and let them come back with empty data directories',
  separateClusters: "remove each one's addresses from the other",
  stopIgnoring: 'stop the other cluster, and take this one off the ignored clusters',
  stopNewCluster: 'stop all members of the new one first, then start the old ones again',
  inspectSurvivor:
    'stop a surviving member and run the command on its data directory: it changes nothing, and shows how to recover',
  rebuildFromLogs:
    'stop all members, and use `kontiki recover` on each to see what its log can rebuild',
  salvage: 'run `kontiki recover` or recoverCluster() to see what can be salvaged',
  salvageLastCopy:
    'this may be the last copy. `kontiki recover --data-dir DIR` says what can be salvaged and what is lost\nwhere no command can be run beside the server, --recover-from NAME logs the same',
  salvageWithoutLog:
    'keep --data-dir, which may be the last copy, and run `kontiki recover` on it or start with --recover-from NAME',
  recoverFromOther:
    'stop all members, run `kontiki recover` on one of the others, and start the rest with empty directories',
  preferOtherMember:
    'recover another member instead, even if its last entry is older, or restore a backup',
  unsetRecoverFrom: 'remove the setting to start as a member of the old cluster',
} as const;

const BACKUPS = {
  restoreBackup: 'restore a backup',
  restoreAtStart:
    'move the data directories of all members away, and start them with --backup-dir and without --auto-restore=false',
  restoreTogether:
    'stop all members, move their data directories aside, and run `kontiki snapshot restore` for each with its --name, and the same --initial-cluster, --initial-cluster-token and --bump-revision',
  unsetRestoreFrom: 'remove that setting',
  mountBackups: 'mount it, or create it if this is a new cluster',
  makeBackupsWritable: 'make the location writable; the record is retried',
  makeBackupReadable: 'make it readable, or choose another backup with --restore-from',
  freeBackupVolume: 'enlarge it, keep fewer backups, or remove those of former clusters',
  checkBackupSettings:
    'check --backup-dir and --backup-command; the backup is retried automatically. Meanwhile, the command makes a backup by hand',
} as const;

const MACHINE = {
  restart: 'then start the server again: it catches up from the others',
  restartToRebuild:
    'then start the server again without changing anything: it rebuilds the database from the other members or its own\nlog, or says what else to do',
  freeSpace: 'free space on the disk of --data-dir',
  deleteSetAside: 'delete its folders member/damaged-N',
  useReserve:
    'start it as it is, and it uses its reserve. Then delete keys, compact and defragment',
  shrinkStore: 'delete keys, compact and defragment, or enlarge the volume',
  compactHistory:
    'delete keys that you do not need, then discard the history with the command. Writes resume by themselves. To prevent this, set --auto-compaction-retention or raise --quota-backend-bytes',
  findAlarmCause: 'find out why the alarm was raised',
  disarmAlarm: 'disarm it with the command',
  checkDisk: 'check the disk',
  checkSystemLog: 'look for disk errors in the system log, replace the disk if there are any',
  lookForOldCopy: 'find out whether an old copy of the data directory was put back',
  replaceDisk: 'replace the disk or its controller, which acknowledges writes and then loses them',
  findFileRemover:
    'find out what removes files of --data-dir while the server runs: another start with the same path?',
  fixPermissions:
    'make the user that the server runs as the owner of --data-dir and its contents (chown -R)\ncheck whether the file system is mounted read-only',
  stopLockHolder: 'stop the other server that uses this --data-dir, or give each its own',
  checkIdentityFlags:
    'this --data-dir belongs to another member or cluster: check --data-dir, --name,\n--initial-cluster and --initial-cluster-token',
  locateState: 'the state is the folder member/db in --data-dir',
  useNewerRelease: 'start the version of Kontiki that wrote this --data-dir, or a newer one',
  checkPeerPort:
    'check --listen-peer-urls: is the port free, and does the address belong to this machine?',
  reportBug: 'this is a bug: please report it with the log lines above',
} as const;

/** Only the phrases for the report of a server that exits have several lines. */
const PHRASES = { ...MEMBERS, ...DATA, ...CLUSTERS, ...BACKUPS, ...MACHINE };

export type PlainAction =
  | { readonly action: keyof typeof PHRASES }
  | { readonly action: 'removeDamagedBackup' | 'moveUnreadableBackup'; readonly file: string }
  | { readonly action: 'renameBackup'; readonly file: string; readonly to: string }
  | { readonly action: 'repeatRestore'; readonly directory: string }
  | { readonly action: 'addMemberFirst'; readonly name: string; readonly urls: readonly string[] }
  /** The log line has the value in a field. `last` is the member's last entry, by which the operator chooses a member. */
  | {
      readonly action: 'setRecoverFrom';
      readonly member: string;
      readonly cluster: number;
      readonly last: { readonly term: number; readonly index: number };
    };

/** The phrase for an action of advice. Undefined for an action of worded-actions.ts. */
export function plainPhrase(one: PlainAction): string | undefined {
  switch (one.action) {
    case 'removeDamagedBackup':
      return 'replace it with a good copy, or remove it to restore the backup before it';
    case 'moveUnreadableBackup':
      return 'make it readable, or move it away';
    case 'renameBackup':
      return `move it away, or to restore it, rename it to ${one.to}`;
    case 'repeatRestore':
      return `remove ${one.directory} and restore again`;
    case 'addMemberFirst':
      return `add it first: kontiki member add ${[one.name, ...one.urls].map(shellWord).join(' ')}`;
    case 'setRecoverFrom':
      return 'set the value shown';
    default:
      return PHRASES[one.action];
  }
}
