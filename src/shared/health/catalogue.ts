// The catalogue of problems. The console, `kontiki status`, the log and the troubleshooting page all take a problem's
// meaning, advice and command from here.

import { adviceText, type PlainAdvice } from '../../core/base/advice/advice.ts';
import type { Impact } from '../../core/base/member-status.ts';
import { shellWord } from '../../core/base/shell-word.ts';
import type { Problem, ProblemName } from './report.ts';

/** A library's nodes: without disks, with disks and a declared list (joinCluster()), or with disks and fixed ids. */
export type NodeKind = 'instances' | 'declared' | 'fixed';

/** The cluster for which advice and commands are written. */
export interface ProblemContext {
  readonly kind: 'server' | 'library';
  /** Without it, a library's advice has only the steps for all kinds of nodes. */
  readonly nodes?: NodeKind;
  /** The nodes are those of `kontiki run`, whose operator has flags and no options. */
  readonly hasApplication?: boolean;
  /** The console's URL, or a server's comma-separated endpoints. Without it, a library's commands say `--url URL`. */
  readonly target?: string;
  /** Further options for a server's commands, quoted and with a leading space. */
  readonly flags?: string;
  /** A server's current revision. */
  readonly revision?: number;
  /** The absolute path of a server's data directory. */
  readonly dataDir?: string | undefined;
}

export interface ProblemFacts {
  readonly subject?: string;
  readonly detail?: string;
  readonly peer?: string;
  /** The host:port that cannot be reached. */
  readonly address?: string;
  /** The key of the run that hangs. */
  readonly run?: string;
  /** The number of jobs in a group. */
  readonly count?: number;
  /** Overrides the problem's usual impact. A value that this release does not know is ignored. */
  readonly impact?: string | undefined;
}

type Command = (context: ProblemContext, facts: ProblemFacts) => string | null;
type ByKind<Value> = Value | { readonly server: Value; readonly library: Value };

interface Entry {
  /** Set if the other kind of cluster cannot have the problem. */
  readonly only?: ProblemContext['kind'];
  readonly severity: Problem['severity'];
  /** Default `none`. */
  readonly impact?: Impact;
  readonly meaning: ByKind<string>;
  readonly advice: ByKind<string>;
  /** The steps that follow a library's advice, for each kind of node. */
  readonly steps?: Readonly<Record<NodeKind, string>>;
  readonly command?: ByKind<Command>;
  /** Replaces these parts under `kontiki run`. */
  readonly underRun?: { readonly advice: string; readonly impact?: Impact };
}

const REPAIR_STEP =
  'Run `kontiki repair --keep NAME`, or call node.repair({ keep: ID }), with a node whose state is right.';

/** A command of `kontiki` that connects to the cluster. */
function client(
  words: string,
  { kind, target, flags = '' }: ProblemContext,
  name?: string,
): string {
  const endpoints = target === undefined ? '' : ` --endpoints ${shellWord(target)}`;
  const options = kind === 'library' ? ` --url ${shellWord(target ?? 'URL')}` : endpoints + flags;
  if (name === undefined) return words + options;
  // A name that begins with a dash would be taken for an option.
  if (name.startsWith('-')) return `${words}${options} -- ${shellWord(name)}`;
  return `${words} ${shellWord(name)}${options}`;
}

function plain(words: string): Command {
  return context => client(words, context);
}

function onSubject(words: string): Command {
  return (context, { subject = '' }) => client(words, context, subject);
}

/** Needs no program that the server's image lacks. */
const connectToPeer: Command = (_, { address = '' }) => {
  const [, host, port] = /^\[?([\w:][\w.:%-]*)\]?:(\w+)$/.exec(address) ?? [];
  return host === undefined
    ? null
    : `timeout 5 bash -c '</dev/tcp/${host}/${port}' && echo open || echo unreachable`;
};

const compact: Command = context =>
  client(`kontiki compact ${context.revision ?? 'REVISION'}`, context);
const none: Command = () => null;

/** The problems of a server that need an operator, and about which no other message gives advice. */
export const SERVER_ADVICE: Partial<Record<ProblemName, readonly PlainAdvice[]>> = {
  NO_QUORUM: [{ action: 'startDownMembers' }, { when: 'mostDisksLost', action: 'inspectSurvivor' }],
  MEMBER_UNREACHABLE: [
    { action: 'startUnreachableMember' },
    { when: 'memberGone', action: 'replaceLostMember' },
  ],
  DATABASE_FULL: [{ action: 'compactHistory' }],
  BACKUP_FAILING: [{ action: 'checkBackupSettings' }],
  SIZE_MISMATCH: [{ action: 'startDeclaredMembers' }, { when: 'resize', action: 'rollOutList' }],
  ALARM: [{ action: 'findAlarmCause' }, { when: 'causeGone', action: 'disarmAlarm' }],
};

function serverText(name: ProblemName): string {
  return `${adviceText(SERVER_ADVICE[name]!)}.`;
}

const RECOVERY_PAGE = 'docs/operate/recovery.md';
const FETCH_AGAIN = {
  instances: 'Then restart the instance.',
  declared: 'Then move the data directory of the node away, and start it again.',
  fixed: 'Then move the data directory of the node away, and start it with rejoin: true.',
};

function byDisks(instances: string, disks: string): Record<NodeKind, string> {
  return { instances, declared: disks, fixed: disks };
}

export const CATALOGUE: Readonly<Record<ProblemName, Entry>> = {
  NO_QUORUM: {
    severity: 'critical',
    impact: 'unavailable',
    meaning: 'No majority of the voters can be reached, so writes and linearizable reads fail.',
    advice: {
      server: serverText('NO_QUORUM'),
      library: 'Start the nodes that are down, or repair the network.',
    },
    steps: byDisks(
      'Instances form a new cluster by themselves once discovery no longer lists the lost ones.',
      `If most disks are lost for good, recover from one node: ${RECOVERY_PAGE}.`,
    ),
    command: {
      server: ({ dataDir }) => `kontiki recover --data-dir ${shellWord(dataDir || 'DIR')}`,
      library: none,
    },
  },
  NO_LEADER: {
    severity: 'critical',
    impact: 'unavailable',
    meaning: 'A majority of the voters is running, but no leader is known, so writes fail.',
    advice:
      'An election takes a second or two. If this lasts longer, check the links between the members and their logs.',
    command: plain('kontiki status'),
  },
  NOT_JOINED: {
    severity: 'critical',
    impact: 'degraded',
    meaning:
      'The member waits to join or form a cluster, and serves no requests. It may still have data.',
    advice: 'The log of the member says what it waits for, and what to do.',
  },
  MEMBER_STOPPED: {
    severity: 'critical',
    impact: 'degraded',
    meaning: 'The member was closed or has failed, and no longer takes part in the cluster.',
    advice: 'If it has failed, fix the cause that its log names, and restart the process.',
  },
  MEMBER_UNREACHABLE: {
    severity: 'warning',
    impact: 'degraded',
    meaning: 'The member does not answer: it is down, or cut off from the network.',
    advice: {
      server: serverText('MEMBER_UNREACHABLE'),
      library: 'This is normal during a restart. Otherwise start the node, or repair its network.',
    },
    steps: {
      instances: 'A lost instance is replaced automatically.',
      declared: `If it can't start, see ${RECOVERY_PAGE}.`,
      fixed: 'If it is lost for good, call node.members.remove().',
    },
    command: connectToPeer,
  },
  LINK_DOWN: {
    severity: 'warning',
    impact: 'degraded',
    meaning: 'The member cannot send to a peer that is running, so neither can lead the other.',
    advice:
      "Check firewalls, network policies, the peer's address, and both members' secrets or certificates. Run the command on the member's machine.",
    command: connectToPeer,
  },
  LINK_ONE_WAY: {
    severity: 'warning',
    meaning:
      'The member cannot connect to a peer, and uses the connection that the peer has opened.',
    advice:
      "Allow connections to the peer's port in the firewall or network policy, and check its address. Run the command on the member's machine.",
    command: connectToPeer,
  },
  MEMBER_LAGGING: {
    severity: 'warning',
    meaning:
      'The member is far behind the leader, so its reads are slow or stale, or it is joining and does not vote yet.',
    advice:
      'A member that has just started catches up by itself. Otherwise check its disk, CPU and network.',
    command: plain('kontiki status'),
  },
  MEMBER_ERROR: {
    only: 'server',
    severity: 'warning',
    impact: 'degraded',
    meaning: 'A member that runs etcd or an older release reports an error without a name.',
    advice: 'Read the log of the member.',
  },
  LEADER_FLAPPING: {
    severity: 'warning',
    meaning: 'The leader changes often, and writes pause at each change.',
    advice: {
      server:
        'Look for slow disks, CPU throttling and packet loss. On a slow network, raise --election-timeout.',
      library:
        'Look for a blocked event loop, CPU throttling and packet loss. Give the node its own thread, or raise electionMs.',
    },
    underRun: {
      advice:
        'Look for slow disks, CPU throttling and packet loss. On slow machines, raise --election-timeout on all nodes.',
    },
  },
  DISK_STALLED: {
    severity: 'critical',
    impact: 'degraded',
    meaning: "A write to the member's disk does not finish, so it acknowledges no new entries.",
    advice: 'Check the volume and its latency. The member continues when the write finishes.',
  },
  WRITES_STALLED: {
    severity: 'critical',
    impact: 'impaired',
    meaning: 'The leader has completed none of its pending writes for five seconds.',
    advice: {
      server:
        "Read the leader's log. An entry that reads or deletes very many keys takes long, and writes continue when it is applied.",
      library: 'Check whether apply(), snapshot() or a blocked event loop holds up the leader.',
    },
    underRun: { advice: "Check the nodes' disks and CPU, and the network between them." },
    command: plain('kontiki status'),
  },
  DATABASE_FULL: {
    only: 'server',
    severity: 'critical',
    impact: 'impaired',
    meaning: 'The database has filled its quota or its volume, so writes that add data fail.',
    advice: `${serverText('DATABASE_FULL')} After a deletion, take the new revision from \`kontiki status -o table\`: an earlier one does not free the deleted keys.`,
    command: compact,
  },
  DATABASE_NEARLY_FULL: {
    only: 'server',
    severity: 'warning',
    meaning: 'The database is close to its quota, at which writes fail.',
    advice:
      'Discard the history with the command. To prevent this, set --auto-compaction-retention or raise --quota-backend-bytes.',
    command: compact,
  },
  DISK_NEARLY_FULL: {
    severity: 'warning',
    meaning:
      "The member's volume is nearly full, or has no room for a copy of the data. Without free space, the member cannot write.",
    advice:
      "Enlarge the volume, or remove other files from it. Run the command on the member's machine.",
    command: () => 'df -h',
  },
  CLOCK_SKEW: {
    severity: 'warning',
    meaning:
      "The member's clock differs from the others' by more than a minute, so timestamps, schedules and the dates of backups may be wrong.",
    advice: "Synchronize the clocks of all members' machines, for example with NTP.",
  },
  DATA_DIVERGED: {
    severity: 'critical',
    impact: 'impaired',
    meaning: "A member's data differs from that of the others, so its answers may be wrong.",
    advice: {
      server:
        'Copy a data directory from each side first. To keep the data of the others, stop the member, move its directory away, and start it again.',
      library: 'Make sure that apply() is deterministic.',
    },
    steps: FETCH_AGAIN,
  },
  SET_ASIDE_UNVERIFIED: {
    severity: 'warning',
    meaning:
      'The member was replaced, and could not prove that the cluster has every write in its old files.',
    advice:
      'If no member was started from an old copy of its volume, and nothing was restored or recovered, delete the folder in the details. Otherwise copy it away first. To keep it in place, delete only its file UNVERIFIED.',
  },
  TWO_CLUSTERS: {
    severity: 'critical',
    impact: 'impaired',
    meaning:
      'Another cluster has some of the members, or has replaced this cluster. Each may have writes that the other lacks.',
    advice: {
      server:
        'Choose one cluster. Stop the members of the other, move their data directories away, and start them again.',
      library:
        'If they are two environments, give each its own backup location. Otherwise only one cluster may go on.',
    },
    steps: byDisks(
      'Instances move to one of the clusters by themselves, if they can.',
      'Choose one, stop the nodes of the other, move their data directories away, and start them again.',
    ),
  },
  INSTANCES_LEFT_OUT: {
    only: 'library',
    severity: 'critical',
    impact: 'degraded',
    meaning:
      'Listed instances refuse connections. If they are running, they may have a cluster of their own.',
    advice: 'Open their peer port, or remove them from service discovery.',
  },
  BACKUP_FAILING: {
    severity: 'warning',
    meaning:
      'Backups, or the record of a restore, cannot be written or would not be restored. More writes than planned may be lost.',
    advice: {
      server: serverText('BACKUP_FAILING'),
      library:
        'Check that all nodes share one store, and that it is reachable and has room. Saving is retried automatically.',
    },
    command: { server: plain('kontiki snapshot save backup.db'), library: none },
    underRun: {
      impact: 'degraded',
      advice:
        'Check that all nodes have the same KONTIKI_BACKUP, and that this bucket or directory is reachable, accepts their credentials and has room. Saving is retried automatically.',
    },
  },
  RESTORE_IGNORED: {
    severity: 'warning',
    meaning: 'The member is set to restore a backup, but its cluster has other data.',
    advice: {
      server:
        'To go back to that backup, follow the steps in the details. Otherwise remove --restore-from.',
      library:
        'To go back to that backup, follow the steps in the details. Otherwise remove KONTIKI_RESTORE_FROM or backups.restoreFrom.',
    },
  },
  CHECKPOINT_FAILING: {
    only: 'library',
    severity: 'critical',
    impact: 'degraded',
    meaning:
      'Checkpoints fail. The journal keeps all writes, but it grows, and a new cluster takes no writes until it can save one.',
    advice:
      'Check that the store is reachable and has room, and keep the instances running until then. Saving is retried automatically.',
  },
  STANDBY: {
    only: 'library',
    severity: 'warning',
    meaning:
      'The instance cannot reach listed peers or the holder of the lease, so its calls go through the checkpoint store and take longer.',
    advice:
      'Check that network policies allow the peer port, and that all instances have the same secret.',
  },
  JOURNAL_FAILING: {
    only: 'library',
    severity: 'critical',
    impact: 'degraded',
    meaning:
      'The leader cannot write the journal in the checkpoint store, so writes, locks and jobs wait.',
    advice: 'Check that the store is reachable and has room. Writing is retried automatically.',
  },
  STORE_LOST_DATA: {
    only: 'library',
    severity: 'critical',
    impact: 'degraded',
    meaning:
      'The checkpoint store has lost data in the last ten minutes. A cluster that was running saves its state again.',
    advice:
      'Find what has dropped the tables, emptied the directory or restored the database. If no instance was running, the state is lost, and only a backup has it.',
  },
  LEASE_FAILING: {
    only: 'library',
    severity: 'critical',
    impact: 'degraded',
    meaning: "The instance cannot renew the cluster's lease in the checkpoint store.",
    advice: 'Check that the instance reaches the store. Renewing is retried automatically.',
  },
  LEASE_EXPIRED: {
    only: 'library',
    severity: 'critical',
    impact: 'impaired',
    meaning:
      'The leader is not sure that its cluster still holds the lease, so it acknowledges no writes.',
    advice: 'Make the checkpoint store reachable again. The cluster then continues by itself.',
  },
  LOCKS_DELAYED: {
    only: 'library',
    severity: 'warning',
    impact: 'degraded',
    meaning:
      'The cluster has taken over from one whose locks may still be held, so locks and jobs wait.',
    advice: 'The wait ends by itself. A shorter ttlMs shortens it.',
  },
  CERTIFICATE_EXPIRING: {
    severity: 'warning',
    meaning:
      "The member's certificate expires soon or has expired. New connections fail from then on.",
    advice: 'Renew the certificate, and replace its files.',
  },
  VERSIONS_MIXED: {
    severity: 'warning',
    meaning: 'The members run different releases, so new features stay off.',
    advice: {
      server:
        'Update the remaining members one at a time. The command shows the progress, and with --finish completes the upgrade.',
      library: 'This is normal during a deployment. Otherwise update the remaining nodes.',
    },
    command: { server: plain('kontiki upgrade'), library: none },
  },
  STATE_FROM_NEWER_VERSION: {
    only: 'library',
    severity: 'warning',
    meaning: 'The node has restored the state of a newer state machine, and may have misread it.',
    advice:
      "If the snapshot's shape is unchanged, nothing is wrong. Declare snapshotReadableFrom in the newer version. If the shape has changed and all nodes were rolled back, restore a backup. Otherwise upgrade the node.",
    steps: FETCH_AGAIN,
  },
  VERSIONS_DISAGREE: {
    only: 'library',
    severity: 'warning',
    meaning: 'Two versions of the state machine answer the same command differently.',
    advice:
      'If the change is intended, finish the deployment. Otherwise compare the states of the nodes, and test both versions with checkUpgrade().',
  },
  STATE_DIFFERS: {
    only: 'library',
    severity: 'critical',
    impact: 'impaired',
    meaning:
      "The node's state or results differ from those of other nodes, so answers may be wrong.",
    advice: 'Run the same deterministic program on all nodes.',
    steps: {
      instances:
        'The replicas then repair themselves. During an upgrade from 0.7, restart those whose state is wrong.',
      declared: REPAIR_STEP,
      fixed: REPAIR_STEP,
    },
  },
  ANSWERS_DIFFERED: {
    only: 'library',
    severity: 'critical',
    impact: 'degraded',
    meaning:
      'Replicas without disks have answered callers from different states. They agree again, but the state may contradict some of those answers.',
    advice:
      'Check the data against the states that were set aside in the store, and correct it with commands. Then run `kontiki repair --keep NAME`, or call node.repair({ keep: node.id }), to accept it.',
  },
  MACHINE_STALLED: {
    only: 'library',
    severity: 'critical',
    impact: 'degraded',
    meaning:
      "The node's program can't apply a command. It serves no calls, but keeps voting while the quorum needs it.",
    advice:
      'Deploy a program that can apply the command, such as the previous release. If the command waits for a migration, finishing the deployment helps too.',
  },
  REPLAY_DIFFERS: {
    only: 'library',
    severity: 'warning',
    impact: 'degraded',
    meaning:
      'At its start the node replayed old commands with other results than their callers got.',
    advice:
      'Check the data. To accept it, restart the node. Await close() before each deploy, so that new code replays nothing.',
    steps: {
      instances: 'Correct wrong data with commands.',
      declared: REPAIR_STEP,
      fixed: REPAIR_STEP,
    },
  },
  STATE_UNSAVABLE: {
    only: 'library',
    severity: 'critical',
    impact: 'degraded',
    meaning:
      "The node can't save its state. Nothing is lost, because the log or journal keeps every command.",
    advice:
      "Correct what the detail names. For a value that can't be encoded, deploy a release whose command stores plain data there.",
  },
  KEYS_FORGOTTEN: {
    only: 'library',
    severity: 'warning',
    meaning:
      'The table of idempotency keys is full, and has dropped keys early within the last hour. A later retry is applied again.',
    advice:
      'Finish any upgrade of Kontiki. Use keys only for commands that need them, or keep the keys in your own state.',
  },
  MIGRATION_PENDING: {
    only: 'library',
    severity: 'warning',
    meaning:
      'A migration or a new command of the SQLite state machine has failed or waited for ten minutes. Calls that need it are refused.',
    advice:
      'Deploy the same program on every member, and start or remove those that are down. If a migration has failed, it has changed nothing: correct it or the data, and restart the nodes one by one.',
  },
  WRITE_LOCK_HELD: {
    only: 'library',
    severity: 'warning',
    meaning:
      'A transaction has waited more than 5 seconds for the write lock of the database, or a migrator for the migration lock. Reads continue.',
    advice:
      'An announced hold, as of a migration, ends by itself. If its machine has failed, start that node to end it sooner. Otherwise keep slow work out of transactions, and under overload limit the open requests.',
  },
  ROLLBACK_MISSING: {
    only: 'library',
    severity: 'critical',
    impact: 'degraded',
    meaning:
      'A connection to the database refuses all writes, because the transaction of its BEGIN has failed and no ROLLBACK has followed. Reads continue.',
    advice:
      'Send ROLLBACK on that connection, or restart its process. In the program, use transaction() in place of BEGIN.',
  },
  APPLICATION_DOWN: {
    only: 'library',
    severity: 'critical',
    impact: 'impaired',
    meaning: 'The application of `kontiki run` serves on no node, so its requests wait.',
    advice:
      "If it does not serve again soon, read what its start answers, and why earlier starts have failed. The console and `kontiki status` show both, with the application's last output.",
    command: plain('kontiki status'),
  },
  APPLICATION_HANGING: {
    only: 'library',
    severity: 'critical',
    impact: 'impaired',
    meaning:
      'The application runs, but answers --ready not at all or with 5xx, so its requests probably wait or fail.',
    advice:
      "If that lasts, it is restarted automatically. Read its output in the node's log, and look for a deadlock, a very long request, or the failure of a service that it needs.",
  },
  APPLICATION_CRASHING: {
    only: 'library',
    severity: 'warning',
    impact: 'degraded',
    meaning:
      'The application keeps ending on this node before it has served for 30 seconds. Requests wait during each restart.',
    advice:
      "The console and `kontiki status` list the failure, with the application's last output. Correct its cause, and deploy that release.",
  },
  RELEASE_FAILED: {
    only: 'library',
    severity: 'warning',
    impact: 'degraded',
    meaning: "The node's new release of the application has failed.",
    advice:
      "Deploy a corrected release or the previous one, or restart the node to try again. The console and `kontiki status` list the failure, with the application's last output.",
    command: plain('kontiki status'),
  },
  ROLLOUT_UNFINISHED: {
    only: 'library',
    severity: 'warning',
    impact: 'degraded',
    meaning:
      'Not all nodes have the release and the flags of the application that serves, so fewer nodes can take over.',
    advice:
      'That is normal during a rolling deploy. Otherwise finish the deploy, or restart those nodes with the previous release.',
    command: plain('kontiki status'),
  },
  FILE_SET_ASIDE: {
    only: 'library',
    severity: 'warning',
    meaning:
      "The node has found data at the path of --dir or --file that is not the cluster's, that another process still used, or whose last writes a stop could not replicate, and has moved it.",
    advice:
      'If that is the data that you want, load it with `kontiki replace`. Then delete it, or move it elsewhere.',
  },
  COPY_NOT_READY: {
    only: 'library',
    severity: 'warning',
    impact: 'degraded',
    meaning:
      "The node's copy of the application's data is not up to date, so the node can't take over at once.",
    advice:
      'After a restart with much data, wait until the node has compared its copy. If a check has failed, correct the cause that it names. The node keeps trying.',
  },
  FILE_SLOWS_ANSWERS: {
    only: 'library',
    severity: 'warning',
    meaning:
      'This file of the application is in most replicated batches. An answer waits until all earlier changes are replicated, so the file slows the answers.',
    advice:
      'If it is a cache, or a log for people to read, restart each node with --ignore for it, or let the application write it elsewhere. An ignored file is neither replicated nor backed up, so never ignore data, or the log or journal of a store.',
  },
  WRITE_UNREPORTED: {
    only: 'library',
    severity: 'warning',
    impact: 'degraded',
    meaning:
      'A file of the application has changed, and the system has reported no event for it. The change is replicated now, but a failover before that would have lost it.',
    advice:
      'The usual cause is a hard link outside --dir, or a writer on another machine. Let all programs write the file through its path in --dir, on the active node. The problem ends with the next start of the application.',
  },
  FOLDER_CHECK_SLOW: {
    only: 'library',
    severity: 'warning',
    meaning:
      'Each answer waits for a check of the files in --dir that may be open for writing, and that check has become slow.',
    advice:
      'Move --dir to a file system such as ext4, one node at a time. If it is on one, run the launcher as root or as the owner of the files, or let the application keep fewer of them open.',
  },
  FILE_OUTSIDE_FOLDER: {
    only: 'library',
    severity: 'warning',
    impact: 'degraded',
    meaning:
      'A file was written to a volume of the container, but outside --dir. It is not replicated, so a failover loses it.',
    advice:
      "Set the application's own variable for that path to a place in --dir, and move the files from the node that reports them into the active node's folder. If they may be lost, restart each node with --ignore for their absolute path.",
  },
  FOLDER_EMPTY: {
    only: 'library',
    severity: 'warning',
    impact: 'degraded',
    meaning:
      'The application serves, but has no replicated file in --dir. It probably keeps its data elsewhere, where a failover loses it.',
    advice:
      "Set the application's own variable or flag for its data to the path of --dir. If it has just stored nothing yet, the problem ends with its first file.",
  },
  FOLDER_PATHS_DIFFER: {
    only: 'library',
    severity: 'warning',
    impact: 'degraded',
    meaning:
      'Members on different machines have different paths for --dir. An application that stores that path looks for its files in the wrong place after a failover.',
    advice:
      'Give --dir the same path on all machines. Stop one node at a time, move DIR.kontiki to the new place, and start the node with the new path.',
  },
  FOLDER_PATH_STORED: {
    only: 'library',
    severity: 'warning',
    impact: 'degraded',
    meaning:
      "A replicated file contains the path of one node's --dir, and other nodes have other paths. On those, the application may write outside its folder, where a failover loses the data.",
    advice:
      'Let the application store relative paths, or run each node in its own container or machine, with the same path. If the application never uses the stored path, restart each node with --allow-stored-path.',
  },
  LINK_LEAVES_FOLDER: {
    only: 'library',
    severity: 'warning',
    impact: 'degraded',
    meaning:
      'A symbolic link in --dir leads to a writable place outside it. Only the link is replicated, so a failover loses what the application writes there.',
    advice:
      'On the active node, replace the link by the files to which it leads. If those may be lost or are only read, restart each node with --ignore for the absolute path of the target.',
  },
  PORT_BLOCKED: {
    only: 'library',
    severity: 'warning',
    impact: 'degraded',
    meaning:
      "The node can't connect to the client port of another node that runs. While that one is active, this node's requests wait, and it is not ready.",
    advice: "Let the nodes reach each other's --port in your firewall or network policy.",
  },
  PORT_CLOSED: {
    only: 'library',
    severity: 'warning',
    impact: 'degraded',
    meaning: "The application serves, but the launcher can't connect some of its clients to it.",
    advice:
      'Let the application listen on $PORT and on each OWN of --tcp, at 127.0.0.1. On a machine that has only IPv6 beyond loopback, use ::1.',
  },
  PORT_UNGUARDED: {
    only: 'library',
    severity: 'warning',
    impact: 'degraded',
    meaning:
      'The application has opened a TCP port beyond loopback. Writes at that port are acknowledged before they are replicated, so a failover can lose them. A start at which the port is open fails.',
    advice:
      'Let the application listen on 127.0.0.1, and relay the port with --tcp. If no client writes there or can reach it, restart each node with --allow-port.',
  },
  SIZE_MISMATCH: {
    severity: 'warning',
    meaning:
      'The running members differ from the declared list in --initial-cluster or KONTIKI_PEERS. That is normal during a resize. Otherwise a member has been down for two minutes, or members were added or stopped without changing the list.',
    advice: {
      server: serverText('SIZE_MISMATCH'),
      library:
        'Start the declared members, and stop retired ones. To resize the cluster, run `kontiki member scale-down --keep NAME,...` and give every member the new list.',
    },
    command: plain('kontiki member list'),
  },
  JOB_FAILING: {
    only: 'library',
    severity: 'warning',
    meaning: "The job's last run has failed.",
    advice: 'The command shows the errors of the last runs. Fix the cause, then run the job again.',
    command: onSubject('kontiki schedules history'),
  },
  JOB_HUNG: {
    only: 'library',
    severity: 'warning',
    meaning: 'A run of the job takes far longer than usual, and holds up all later runs.',
    advice: 'Cancel the run with the command. To prevent this, give the schedule a timeoutMs.',
    // With its key, a command that is pasted late does not cancel a later run.
    command(context, { subject = '', run = '' }) {
      const only = run && ` --run${run.startsWith('-') ? '=' : ' '}${shellWord(run)}`;
      return client(`kontiki schedules cancel${only}`, context, subject);
    },
  },
  JOB_NOT_RUNNING: {
    only: 'library',
    severity: 'warning',
    meaning: "No running node has the job's function, so its runs do not start.",
    advice:
      'Start a node that calls schedule() with this name, or schedules.handle() with its handler. If the job is obsolete, call node.schedules.remove(). The command shows where it last ran.',
    command: onSubject('kontiki schedules history'),
  },
  ALARM: {
    severity: 'critical',
    impact: 'degraded',
    meaning: {
      server: 'An alarm is active, and writes may be refused until it is disarmed.',
      library: 'A node of a newer release reports a problem that this one does not know.',
    },
    advice: {
      server: serverText('ALARM'),
      library: 'Follow the text of the alarm. The log of the node has more.',
    },
    command: { server: plain('kontiki alarm disarm'), library: none },
  },
};

/** Replaces these parts of an entry for a group of jobs. */
export const JOB_GROUP: Pick<Entry, 'advice' | 'command'> = {
  advice:
    'Look for a cause that the jobs share. The command lists the jobs, those with a problem first.',
  command: plain('kontiki schedules list'),
};
