// The status that an instance sends in every handshake. Instances exchange their state rather than requests, so a lost,
// duplicated or delayed status does no harm. It is sent as JSON: the field names must not change, except through SENT_NAMES.

import type { LogIndex, NodeId } from '../../../core/engine/raft/types.ts';
import type { KnownMember } from '../../../core/engine/wire/introduction.ts';
import { FORMATS_MIN } from '../../../core/engine/wire/message.ts';
import type { LeaseStanding, LeaseWait } from '../lease/io.ts';

/**
 * The voter set of a cluster that exists or may come to exist. A quorum is a majority of each half; a joint
 * configuration has two halves.
 */
export interface VoterSet {
  readonly cluster: number;
  readonly halves: readonly (readonly KnownMember[])[];
}

/** The log index of the state that an instance holds, and the highest fencing token that it knows. */
export interface StateCopy {
  readonly index: LogIndex;
  readonly token: number;
}

/** An instance's status, sent in every handshake. */
export interface InstanceStatus {
  /** The name of the service. */
  readonly name: string;
  readonly id: NodeId;
  /** The incarnation number of this instance's replica. An earlier incarnation never votes again. */
  readonly birth: number;
  /** A sequence number, incremented whenever the status changes. */
  readonly serial: number;
  readonly address: string;
  readonly zone: string;
  /** When the instance started, in milliseconds since 1970. */
  readonly since: number;
  /** The `commandVersion` of its state machine. */
  readonly version: number;
  readonly isLeaving: boolean;
  /** The promised cluster: the only one that this incarnation may take part in; 0 for none yet. */
  readonly promisedCluster: number;
  readonly voterSets: readonly VoterSet[];
  /**
   * The addresses with which the instance would bootstrap. Empty if it knows of a cluster and proposes no bootstrap.
   */
  readonly list: readonly string[];
  /** The instance asks everyone on its list to promise to bootstrap the cluster `promisedCluster`. */
  readonly proposes: boolean;
  /** Whether the instance holds the replicated state. Only a guest says `unwanted`. */
  readonly state: 'held' | 'wanted' | 'unwanted';
  /** The state that the instance kept from an earlier cluster; zeros on a member. */
  readonly copy: StateCopy;
  /** The first index of its cluster, which is the time of bootstrap; 0 unless the instance hears from a leader. */
  readonly founded: LogIndex;
  /** Other clusters that the instance heard of before a majority confirmed its leader. */
  readonly outlives: readonly number[];
  /** The newest cluster format that the instance can read. */
  readonly reads: number;
  /** The format of the instance's cluster, if it has a replica. The receiver takes it from the handshake. */
  readonly formats?: number;
  /** The instance keeps an upgrade unfinished (`finishUpgrade: false`). */
  readonly holdsUpgrade?: boolean;
  /** The readable name of the instance. */
  readonly host?: string;
  /** Why the instance can't load the checkpoint, which it needs to bootstrap a cluster. */
  readonly checkpointProblem?: string;
  /** Why the instance does not get the lease, which it needs to bootstrap a cluster. */
  readonly leaseWait?: LeaseWait;
  /** Omitted unless the instance has a store and is in a cluster. `none`: it runs release 0.13, and works without the lease. */
  readonly lease?: LeaseStanding | 'none';
  /** Clusters whose lease has passed to another. */
  readonly replaced?: readonly number[];
}

/** Whether the instance's release or cluster has a format that this release does not write. */
export function isTooOld({ reads, formats = reads }: InstanceStatus): boolean {
  return Math.min(reads, formats) < FORMATS_MIN;
}

/** From this format on, an instance that has a store always writes its journal. */
const FORMATS_WITH_JOURNAL = 14;

/** Whether the member is known to use the lease and the journal of a store. */
export function requiresJournal({ lease, reads }: InstanceStatus): boolean {
  return lease !== undefined && reads >= FORMATS_WITH_JOURNAL;
}

export const NO_COPY: StateCopy = { index: 0, token: 0 };

export function promisedVoterSet({
  voterSets,
  promisedCluster,
}: InstanceStatus): VoterSet | undefined {
  return voterSets.find(({ cluster }) => cluster === promisedCluster);
}

export function votersOf(voterSet: VoterSet | undefined): KnownMember[] {
  return voterSet?.halves.flat() ?? [];
}

const SENT_NAMES = new Map([
  ['promisedCluster', 'pledge'],
  ['voterSets', 'bonds'],
]);
const OWN_NAMES = new Map([...SENT_NAMES].map(([own, sent]) => [sent, own]));

function renamed(fields: object, names: ReadonlyMap<string, string>): unknown {
  return Object.fromEntries(
    Object.entries(fields).map(([name, value]) => [names.get(name) ?? name, value]),
  );
}

export function encodeStatus(status: InstanceStatus): string {
  return JSON.stringify(renamed(status, SENT_NAMES));
}

/** Parses an instance's status. Returns null if the text is not a valid status. Fields added by later releases are ignored. */
export function parseStatus(text: string): InstanceStatus | null {
  try {
    const status = renamed(JSON.parse(text), OWN_NAMES) as InstanceStatus;
    return isStatus(status) ? status : null;
  } catch {
    return null;
  }
}

function isStatus(status: InstanceStatus): boolean {
  const { id, birth, serial, since, promisedCluster, founded, copy, outlives, list, voterSets } =
    status;
  const needsVoterSet = status.proposes || founded !== 0;
  return (
    [
      id,
      birth,
      serial,
      since,
      status.version,
      promisedCluster,
      founded,
      copy.index,
      copy.token,
    ].every(isNonNegativeInteger) &&
    [status.name, status.address, status.zone, status.state].every(isString) &&
    isNonNegativeInteger(status.reads) &&
    [status.checkpointProblem ?? '', status.host ?? ''].every(isString) &&
    (status.leaseWait === undefined || isString(status.leaseWait.detail)) &&
    (status.replaced ?? []).every(isNonNegativeInteger) &&
    outlives.every(isNonNegativeInteger) &&
    list.every(isString) &&
    voterSets.every(
      voterSet =>
        isNonNegativeInteger(voterSet.cluster) &&
        voterSet.halves.every(half => half.every(isVoter)),
    ) &&
    (!needsVoterSet || votersOf(promisedVoterSet(status)).length > 0)
  );
}

function isVoter({ id, birth, address }: KnownMember): boolean {
  return isNonNegativeInteger(id) && isNonNegativeInteger(birth) && isString(address);
}

function isNonNegativeInteger(value: number): boolean {
  return Number.isSafeInteger(value) && value >= 0;
}

function isString(value: unknown): boolean {
  return typeof value === 'string';
}
