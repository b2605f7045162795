// The options of an interchangeable instance.

import {
  checkBoolean,
  checkNumber,
  invalid,
  wrongValue,
} from '../../../core/base/check-options.ts';
import { hostOf } from '../../../core/transport/address.ts';
import type { AnyStateMachine } from '../../node/interfaces/state-machine.ts';
import { checkNodeOptions } from '../../node/open/check-node-options.ts';
import { OPEN_OPTIONS, type OpenOptions } from '../../node/open/open-node.ts';
import {
  type CheckpointSettings,
  checkCheckpointSettings,
} from '../../stores/checkpoint-options.ts';

/** Service discovery: returns the `host:port` of every running instance, ready or not, including this one. */
export interface InstanceSource {
  (): readonly string[] | Promise<readonly string[]>;
  /** Self-registration, for a source that the instances write themselves and that is therefore never stale. */
  readonly register?: {
    /** Candidate addresses to listen on; the first free one is used. */
    places(): readonly string[];
    enter(address: string): Promise<void>;
    leave(address: string): Promise<void>;
  };
}

const NAMED_NODE_OPTIONS = [
  'id',
  'peers',
  'storage',
  'clusterId',
  'join',
  'rejoin',
  'lockWaitMs',
  'thread',
] as const;

export interface InstanceOptions<M extends AnyStateMachine>
  extends Omit<OpenOptions<M>, (typeof NAMED_NODE_OPTIONS)[number] | 'refuseEmptyCluster'> {
  /** dnsInstances(), localInstances(), a list of `host:port`, or a function that gives one. */
  readonly instances: InstanceSource | readonly string[];
  /** The name of the service. Instances with different names never mix. Default: empty. */
  readonly cluster?: string;
  /**
   * A 'client' uses the locks, maps and schedules of a running cluster, for example from a script. It has no port, vote
   * or state, runs no jobs, and ignores the options that concern those. Default 'member'.
   */
  readonly role?: 'member' | 'client' | undefined;
  /** This instance as `instances` lists it. Default: the first listed address of this machine that is free. */
  readonly address?: string | undefined;
  /** Votes are spread over zones, then over hosts. */
  readonly zone?: string | undefined;
  /** The number of voters when five or more instances run. Default 5. */
  readonly voters?: 3 | 5;
  /**
   * Any number of instances works, also one or two: a single instance may bootstrap a cluster, and a voter whose address
   * refuses connections counts as dead at once. Use it with `checkpoint`: without a store, a proxy or firewall that
   * rejects connections can cause a split brain. Default false.
   */
  readonly anyReplicaCount?: boolean;
  /** A store that keeps the state while no instance runs, and whose lease lets only one cluster run. */
  readonly checkpoint?: CheckpointSettings;
  /** Has no effect, because every instance keeps the state. False is refused. */
  readonly stateOnEveryInstance?: boolean;
  /** The number of instances needed to bootstrap a cluster. Default 3; 1 with `anyReplicaCount` or localInstances(). */
  readonly foundersMin?: number;
  /** A voter that is silent and unlisted for this long counts as dead. Default 30,000; 5000 with localInstances(). */
  readonly lostAfterMs?: number;
  /** How long close() tries to hand this instance's vote to another instance. Default 20,000. */
  readonly handOverMs?: number;
  /** Called with the final state when this cluster merges into another or loses the lease, before that state is replaced. */
  onYield?(machine: M): void;
}

const INSTANCE_OPTIONS = [
  'instances',
  'cluster',
  'role',
  'address',
  'zone',
  'voters',
  'anyReplicaCount',
  'checkpoint',
  'stateOnEveryInstance',
  'foundersMin',
  'lostAfterMs',
  'handOverMs',
  'onYield',
];
const NAME_LENGTH_MAX = 255;

export function checkInstanceOptions<M extends AnyStateMachine>(options: InstanceOptions<M>): void {
  const named = NAMED_NODE_OPTIONS.find(name => Object.hasOwn(options, name));
  if (named !== undefined)
    throw invalid(
      `${named} can't be used with instances, which have no ids, peers, disks or threads.`,
    );
  const shared = OPEN_OPTIONS.filter(name => !NAMED_NODE_OPTIONS.some(other => other === name));
  checkNodeOptions(options, [...INSTANCE_OPTIONS, ...shared]);
  checkNoRestore(options);
  checkAddressOptions(options);
  checkNumbers(options);
  if (options.checkpoint !== undefined) checkCheckpointSettings(options.checkpoint);
  checkBoolean('anyReplicaCount', options.anyReplicaCount);
  checkStateOnEveryInstance(options.stateOnEveryInstance);
  checkVersion(options.machine);
  const { role = 'member', onYield = () => {} } = options;
  if (role !== 'member' && role !== 'client')
    throw wrongValue('role', role, "'member' or 'client'");
  if (typeof onYield !== 'function') throw wrongValue('onYield', onYield, 'a function');
}

function checkStateOnEveryInstance(value: unknown = true): void {
  if (value === false)
    throw invalid(
      "stateOnEveryInstance: false is no longer supported, because every instance keeps the state. Remove the option, which works in a rolling update. For a process without the state, set role: 'client': docs/operate/upgrade.md",
    );
  if (value !== true) throw wrongValue('stateOnEveryInstance', value, 'true');
}

function checkNoRestore(
  options: Pick<OpenOptions<AnyStateMachine>, 'backups' | 'refuseEmptyCluster'>,
): void {
  if (options.refuseEmptyCluster === true)
    throw invalid(
      "refuseEmptyCluster can't be used with instances, which always bootstrap by themselves.",
    );
  if (options.backups === undefined || options.backups.restore === false) return;
  throw invalid(
    'instances start from their `checkpoint` store, not from `backups`. Set backups.restore to false.',
  );
}

export function isAddressList(list: unknown): list is readonly string[] {
  return (
    Array.isArray(list) &&
    list.every(address => typeof address === 'string' && hostOf(address) !== '')
  );
}

function checkAddressOptions<M extends AnyStateMachine>({
  instances,
  address,
  cluster = '',
  zone = '',
}: InstanceOptions<M>): void {
  if (typeof instances !== 'function' && !isAddressList(instances)) {
    throw wrongValue(
      'instances',
      instances,
      "dnsInstances(), localInstances(), a list of 'host:port', or a function that returns one",
    );
  }
  if (address !== undefined && !isAddressList([address]))
    throw wrongValue('address', address, "'host:port'");
  for (const [name, text] of Object.entries({ cluster, zone })) {
    if (typeof text !== 'string' || text.length > NAME_LENGTH_MAX)
      throw wrongValue(name, text, `a string of at most ${NAME_LENGTH_MAX} characters`);
  }
}

/** Other instances reject a status whose version is not a positive integer. */
function checkVersion(machine: AnyStateMachine): void {
  const version = machine.commandVersion ?? 1;
  const isWhole = Number.isSafeInteger(version) && version > 0;
  checkNumber('commandVersion', version, isWhole, 'a positive integer');
}

function checkNumbers<M extends AnyStateMachine>(options: InstanceOptions<M>): void {
  const { voters = 5, foundersMin = 1, lostAfterMs = 1, handOverMs = 0 } = options;
  checkNumber('voters', voters, voters === 3 || voters === 5, '3 or 5');
  checkNumber(
    'foundersMin',
    foundersMin,
    Number.isInteger(foundersMin) && foundersMin > 0,
    'a positive integer',
  );
  checkNumber(
    'lostAfterMs',
    lostAfterMs,
    lostAfterMs > 0 && Number.isFinite(lostAfterMs),
    'positive and finite',
  );
  checkNumber(
    'handOverMs',
    handOverMs,
    handOverMs >= 0 && handOverMs < 2 ** 31,
    'at least 0 and less than 2^31',
  );
}
