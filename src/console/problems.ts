// The catalogue of problems. The console, `kontiki status`, the log and the troubleshooting page all take a problem's
// meaning, advice and command from here.

import { adviceText, type PlainAdvice } from '../base/advice/advice.ts';
import { shellWord } from '../base/shell-word.ts';
import type { Problem, ProblemName } from './api.ts';

/** The cluster for which advice and commands are written. */
export interface ProblemContext {
  readonly kind: 'server' | 'library';
  /** The console's URL, or a server's comma-separated endpoints. Without it, a library's commands say `--url URL`. */
  readonly target?: string;
  /** Further options for a server's `kontiki` and `etcdctl` commands, quoted and with a leading space. */
  readonly flags?: string;
  /** A server's current revision. */
  readonly revision?: number;
}

export interface ProblemFacts {
  readonly subject?: string;
  readonly detail?: string;
  readonly peer?: string;
  /** The host:port that cannot be reached. */
  readonly address?: string;
  /** The key of the run that hangs. */
  readonly run?: string;
}

type Command = (context: ProblemContext, facts: ProblemFacts) => string | null;
type ByKind<Value> = Value | { readonly server: Value; readonly library: Value };

interface Entry {
  /** Set if the other kind of cluster cannot have the problem. */
  readonly only?: ProblemContext['kind'];
  readonly severity: Problem['severity'];
  readonly meaning: ByKind<string>;
  readonly advice: ByKind<string>;
  readonly command?: ByKind<Command>;
}

/** A command of `kontiki` or `etcdctl` that connects to the cluster. */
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

const connectToPeer: Command = (_, { address = '' }) => {
  const [, host, port] = /^\[?([\w:][\w.:%-]*)\]?:(\w+)$/.exec(address) ?? [];
  return host === undefined ? null : `nc -vz ${host} ${port}`;
};

const compact: Command = context =>
  client(`etcdctl compact ${context.revision ?? 'REVISION'}`, context);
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

const CATALOGUE: Readonly<Record<ProblemName, Entry>> = {
  NO_QUORUM: {
    severity: 'critical',
    meaning: 'No majority of the voters can be reached, so writes and linearizable reads fail.',
    advice: {
      server: serverText('NO_QUORUM'),
      library:
        'Start the nodes that are down, or repair the network. Instances form a new cluster by themselves once discovery no longer lists the lost ones. Nodes with fixed ids need recoverCluster() if most disks are lost for good.',
    },
    command: { server: () => 'kontiki recover --data-dir DIR', library: none },
  },
  NO_LEADER: {
    severity: 'critical',
    meaning: 'A majority of the voters is running, but no leader is known, so writes fail.',
    advice:
      'An election takes a second or two. If this lasts longer, check the links between the members and their logs.',
    command: plain('kontiki status'),
  },
  NOT_JOINED: {
    severity: 'critical',
    meaning: 'The member has not joined a cluster yet, and serves no requests.',
    advice: 'The log of the member says what it waits for, and what to do.',
  },
  MEMBER_STOPPED: {
    severity: 'critical',
    meaning: 'The member has stopped after an error, and no longer takes part in the cluster.',
    advice: 'Fix the cause that its log names, and restart the process.',
  },
  MEMBER_UNREACHABLE: {
    severity: 'warning',
    meaning: 'The member does not answer: it is down, or cut off from the network.',
    advice: {
      server: serverText('MEMBER_UNREACHABLE'),
      library:
        'Start the node, or repair its network. A lost instance is replaced automatically. If a node with a fixed id is lost for good, call node.members.remove().',
    },
    command: connectToPeer,
  },
  LINK_DOWN: {
    severity: 'warning',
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
    meaning: 'The member is far behind the leader, so its reads are slow or stale.',
    advice:
      'A member that has just started catches up by itself. Otherwise check its disk, CPU and network.',
    command: plain('kontiki status'),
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
  },
  DISK_STALLED: {
    severity: 'critical',
    meaning: "A write to the member's disk does not finish, so it acknowledges no new entries.",
    advice: "Check the volume. Run the command on the member's machine to see the disk's latency.",
    command: () => 'iostat -x 1 5',
  },
  DATABASE_FULL: {
    only: 'server',
    severity: 'critical',
    meaning: 'The database has filled its quota or its volume, so writes that add data fail.',
    advice: serverText('DATABASE_FULL'),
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
    meaning: "The member's volume is nearly full. Without free space, the member cannot write.",
    advice:
      "Enlarge the volume, or remove other files from it. Run the command on the member's machine.",
    command: () => 'df -h',
  },
  DATA_DIVERGED: {
    severity: 'critical',
    meaning: "The member's data differs from that of the others, so its answers may be wrong.",
    advice: {
      server:
        'Copy a data directory from each side first. To keep the data of the others, stop the member, move its directory away, and start it again.',
      library:
        'Make sure that apply() is deterministic. Then move the data directory of the node away, and start it with rejoin: true.',
    },
  },
  TWO_CLUSTERS: {
    severity: 'critical',
    meaning:
      'Another cluster has some of the members, or has replaced this cluster. Each may have writes that the other lacks.',
    advice:
      'Choose one cluster. Stop the members of the other, move their data directories away, and start them again.',
  },
  BACKUP_FAILING: {
    severity: 'warning',
    meaning: {
      server: 'Scheduled backups fail, so a restore would lose more writes than planned.',
      library: 'Backups or checkpoints fail, so a restore would lose more writes than planned.',
    },
    advice: {
      server: serverText('BACKUP_FAILING'),
      library: 'Check that the store is reachable and has room. Saving is retried automatically.',
    },
    command: { server: plain('kontiki snapshot save backup.db'), library: none },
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
  SIZE_MISMATCH: {
    only: 'server',
    severity: 'warning',
    meaning:
      'The members differ from --initial-cluster. That is normal during a rollout; otherwise a member is down, or kubectl scale was used.',
    advice: serverText('SIZE_MISMATCH'),
    command: { server: plain('kontiki member list'), library: none },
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
    meaning: 'A run of the job has outlasted its next due time, and holds up all later runs.',
    advice: 'Cancel the run with the command. To prevent this, give the schedule a timeoutMs.',
    // With its key, a command that is pasted late does not cancel a later run.
    command(context, { subject = '', run = '' }) {
      const only = /^[^-]/.test(run) ? ` --run ${shellWord(run)}` : '';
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
    meaning: {
      server: 'An alarm is active, and writes may be refused until it is disarmed.',
      library: 'The node reports an alarm in health().alarms.',
    },
    advice: {
      server: serverText('ALARM'),
      library: 'Follow the text of the alarm. The log of the node has more.',
    },
    command: { server: plain('etcdctl alarm disarm'), library: none },
  },
};

export const PROBLEM_NAMES = Object.keys(CATALOGUE) as readonly ProblemName[];

export function kindsWith(name: ProblemName): ProblemContext['kind'][] {
  const { only } = CATALOGUE[name];
  return only === undefined ? ['server', 'library'] : [only];
}

function isProblemName(name: string): name is ProblemName {
  return Object.hasOwn(CATALOGUE, name);
}

export function makeProblem(
  context: ProblemContext,
  name: ProblemName,
  facts: ProblemFacts = {},
): Problem {
  const { severity, meaning, advice, command = none } = CATALOGUE[name];
  const { kind } = context;
  return {
    name,
    severity,
    subject: facts.subject ?? '',
    ...(facts.peer !== undefined && { peer: facts.peer }),
    meaning: typeof meaning === 'string' ? meaning : meaning[kind],
    detail: facts.detail ?? '',
    advice: typeof advice === 'string' ? advice : advice[kind],
    command: (typeof command === 'function' ? command : command[kind])(context, facts),
  };
}

/** Like makeProblem(), for a name from another process. One that only a newer release knows becomes a warning. */
export function reportedProblem(
  context: ProblemContext,
  name: string,
  facts: ProblemFacts,
): Problem {
  if (isProblemName(name)) return makeProblem(context, name, facts);
  return {
    name: 'ALARM',
    severity: 'warning',
    subject: facts.subject ?? '',
    meaning: 'The member runs a newer release, and reports a problem that this one does not know.',
    detail: `${name}: ${facts.detail ?? ''}`,
    advice: "Open that member's console, or read its log.",
    command: null,
  };
}

/** The name of a problem with its subject, such as `LINK_DOWN (a -> b)`. Not escaped. */
export function problemTitle({ name, subject, peer }: Problem): string {
  if (subject === '') return name;
  return `${name} (${peer === undefined ? subject : `${subject} -> ${peer}`})`;
}

export function criticalFirst(problems: readonly Problem[]): Problem[] {
  return problems.toSorted((a, b) => +(a.severity === 'warning') - +(b.severity === 'warning'));
}
