// The options of joinCluster().

import { checkNames, invalid, wrongValue } from '../../../core/base/check-options.ts';
import type { Logger } from '../../../core/base/log.ts';
import type { MemberTls } from '../../../core/replica/peer-options.ts';
import type { InstanceOptions, InstanceSource } from '../../instances/base/options.ts';
import { isDurable } from '../../node/interfaces/durable-state-machine.ts';
import type { NoMachine } from '../../node/interfaces/no-machine.ts';
import type { AnyStateMachine } from '../../node/interfaces/state-machine.ts';
import { needsDiskError } from '../../node/open/check-node-options.ts';
import type { CheckpointSettings, CheckpointStore } from '../../stores/checkpoint-options.ts';
import { checkThread } from '../open-fixed-node.ts';

/** The options that go to createNode() unchanged. */
const NODE_OPTIONS = [
  'machine',
  'codecs',
  'address',
  'voters',
  'backups',
  'electionMs',
  'requestTimeoutMs',
  'handOverMs',
  'scheduledRunsMax',
  'skipCommands',
  'finishUpgrade',
  'onYield',
] as const;

export interface JoinOptions<M extends AnyStateMachine = NoMachine>
  extends Partial<Pick<InstanceOptions<M>, (typeof NODE_OPTIONS)[number]>> {
  /** The name of the service. Processes with different names never mix. */
  readonly name: string;
  /**
   * Lists the replicas: a DNS name with an optional port (default 7000), an SRV name, a list of `host:port`, the path of a
   * directory for the processes of one machine, or a function. Default: `KONTIKI_PEERS`.
   */
  readonly peers?: string | readonly string[] | InstanceSource | undefined;
  /**
   * Gives this node a disk: the directory for its log and state. Each entry of `peers` is then one member, and there is
   * no store. Without peers the node is alone.
   */
  readonly dataDir?: string;
  /**
   * With `dataDir`: the node never starts a new cluster without data, but waits for its old cluster or for a backup.
   * Default: `KONTIKI_REFUSE_EMPTY_CLUSTER`, or false.
   */
  readonly refuseEmptyCluster?: boolean | undefined;
  /**
   * With `dataDir` and peers: runs the log, consensus and peer connections in a worker thread, so that a busy event loop
   * delays no other node. Default: true for SQLite, if a thread can start. A URL names a separate bundle of `kontiki/thread`.
   */
  readonly thread?: boolean | URL | undefined;
  /**
   * With `dataDir`: true lets all reads of a sqliteDatabase() use a read lease, and false none. By default, only the reads that
   * directly follow a result use one.
   */
  readonly leaseReads?: boolean | undefined;
  /** The replicas' shared secret, of 16 characters or more. Default: `KONTIKI_SECRET` or `KONTIKI_SECRET_FILE`. */
  readonly secret?: string | { readonly file: string } | undefined;
  /** Certificates for mutual TLS, in place of the secret. */
  readonly tls?: MemberTls | undefined;
  /**
   * Keeps the state and the lease: a `postgres://` URL, the path of a directory that all replicas share, or a store
   * object. Default: `KONTIKI_STORE`.
   */
  readonly store?: string | CheckpointStore | undefined;
  /** The times of the store: `leaseMs`, `everyMs` and `timeoutMs`. */
  readonly checkpoint?: Omit<CheckpointSettings, 'store' | 'requireLease'> | undefined;
  /** Declares that all processes of the service run on this machine, or in this container. Default: `KONTIKI_ONE_MACHINE`. */
  readonly oneMachine?: boolean | undefined;
  /** Accepts that a state machine, maps and stored schedules end with the last process, which a deployment without a store or `dataDir` otherwise refuses. Default: `KONTIKI_IN_MEMORY`. */
  readonly inMemory?: boolean | undefined;
  /** A `client` uses a running cluster, without a port, a vote or job runs. Default: `KONTIKI_ROLE`, or `member`. */
  readonly role?: 'member' | 'client' | undefined;
  /** With false, this process runs no jobs. Default: `KONTIKI_RUN_JOBS`, or true. */
  readonly runJobs?: boolean | undefined;
  /** For tests: a cluster of this node alone, which ignores peers, secret, store and role. Default: `KONTIKI_ISOLATED`. */
  readonly isolated?: boolean | undefined;
  /** Votes are spread over zones, then over hosts. Default: `KONTIKI_ZONE`. */
  readonly zone?: string | undefined;
  /** How long a shutdown waits for the runs of jobs that have no `drainMs` of their own, and after a signal that joinCluster() handles, for held locks. Default 20,000, or less on a platform with a short grace period. Unless it is set, a lock that is older than that gets only 5 seconds. */
  readonly drainMs?: number | undefined;
  /** With false, SIGTERM, SIGINT and SIGUSR2 are left to the application. Default true. */
  readonly handleSignals?: boolean | undefined;
  /** Default: warnings, errors and one line about the set-up go to standard error. */
  readonly logger?: Logger | undefined;
}

export type AnyJoinOptions = JoinOptions<AnyStateMachine>;
export type Variables = Readonly<Record<string, string | undefined>>;

const SWITCHES = [
  'oneMachine',
  'inMemory',
  'runJobs',
  'isolated',
  'handleSignals',
  'refuseEmptyCluster',
  'leaseReads',
] as const;
/** The options that have no meaning for a node with a disk. */
const INSTANCE_OPTIONS = ['checkpoint', 'zone', 'voters', 'handOverMs', 'onYield'] as const;
export const JOIN_OPTIONS = [
  ...['name', 'peers', 'secret', 'tls', 'store', 'checkpoint', 'role', 'zone', 'drainMs', 'logger'],
  'dataDir',
  'thread',
  ...SWITCHES,
  ...NODE_OPTIONS,
];
const NAME = /^[^\p{C}]{1,255}$/u;

export function checkJoinOptions(options: AnyJoinOptions): void {
  if (typeof options !== 'object' || options === null)
    throw invalid("joinCluster() needs the name of the service: joinCluster({ name: 'orders' }).");
  checkNames(options, JOIN_OPTIONS);
  const { name, checkpoint = {} } = options;
  if (typeof name !== 'string' || !NAME.test(name))
    throw wrongValue('name', name, "the name of the service, such as 'orders'");
  // An unset variable must not select a cluster without disks.
  if ('dataDir' in options) checkDiskOptions(options);
  else if (isDurable(options.machine)) throw needsDiskError();
  else if (options.refuseEmptyCluster === true) throw invalid('refuseEmptyCluster needs dataDir.');
  else if (options.thread) throw invalid('thread needs dataDir.');
  else if (options.leaseReads === true) throw invalid('leaseReads needs dataDir.');
  checkThread(options.thread);
  checkNames(checkpoint, ['leaseMs', 'everyMs', 'timeoutMs']);
  for (const option of SWITCHES) {
    const { [option]: value = false } = options;
    if (typeof value !== 'boolean') throw wrongValue(option, value, 'true or false');
  }
}

function checkDiskOptions(options: AnyJoinOptions): void {
  const { dataDir } = options;
  if (typeof dataDir !== 'string' || dataDir.trim() === '')
    throw wrongValue('dataDir', dataDir, "the path of this node's own directory, such as 'data'");
  const other = INSTANCE_OPTIONS.find(name => options[name] !== undefined);
  if (other !== undefined)
    throw invalid(`${other} is for replicas without disks, and can't be combined with dataDir.`);
}

export function nodeOptionsOf(options: AnyJoinOptions): Partial<InstanceOptions<AnyStateMachine>> {
  const given = NODE_OPTIONS.filter(name => options[name] !== undefined);
  return Object.fromEntries(given.map(name => [name, options[name]]));
}
