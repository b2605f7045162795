// The lease record in the checkpoint store (docs/adr/0036). It is stored as JSON: the field names must not change.

import type { LogIndex, NodeId } from '../../../core/engine/raft/types.ts';

export interface Holder {
  readonly id: NodeId;
  readonly address: string;
}

export interface LeaseRecord {
  /** `bootstrapping`: the candidate `taker` holds the lease. `running`: the cluster `cluster` holds it. */
  readonly state: 'free' | 'bootstrapping' | 'running';
  readonly taker: string;
  /** The id and first index of the last cluster that has held the lease. */
  readonly cluster: number;
  readonly firstIndex: LogIndex;
  /** The clusters that held it before, newest first. They must never acknowledge again. */
  readonly replaced: readonly number[];
  /** The holder relies on a renewal for at most this long. */
  readonly durationMs: number;
  /** The highest fencing token that a holder knew at a renewal. */
  readonly token: number;
  /** No lock that is held has a longer TTL. */
  readonly lockTtlMs: number;
  /** The longest TTL that instances may grant on the strength of this record. At most `lockTtlMs`. */
  readonly grantTtlMs: number;
  /** The time from this write until all locks of earlier clusters have expired. */
  readonly lockWaitMs: number;
  /** The log positions of the candidates that have challenged the holder since its last renewal, newest first. */
  readonly challenges: readonly LogIndex[];
  /** For messages: the option `cluster`, and the name of the instance that renewed last. */
  readonly service: string;
  readonly host: string;
  /**
   * It names `cluster` while a successor needs the journal, and finds all acknowledged writes there. Otherwise it is 0.
   * The record of a cluster that wrote no journal lacks this field and the next two.
   */
  readonly journal?: number | undefined;
  /** The voters of `cluster`, or the candidate `taker`. */
  readonly holders?: readonly Holder[] | undefined;
  /** The host name of the machine that a loopback address in `holders` belongs to. */
  readonly machine?: string | undefined;
}

export const NO_LEASE: LeaseRecord = {
  state: 'free',
  taker: '',
  cluster: 0,
  firstIndex: 0,
  replaced: [],
  durationMs: 0,
  token: 0,
  lockTtlMs: 0,
  grantTtlMs: 0,
  lockWaitMs: 0,
  challenges: [],
  service: '',
  host: '',
};

const VERSION = 1;
const REPLACED_MAX = 16;
const CHALLENGES_MAX = 8;

export function encodeLease(record: LeaseRecord): string {
  return JSON.stringify({ version: VERSION, ...record });
}

/** Parses a lease record. Throws for the record of a newer release. */
export function decodeLease(text: string): LeaseRecord | 'damaged' {
  const { version, ...fields } = parseObject(text);
  if (typeof version === 'number' && version > VERSION)
    throw new Error(`the lease has format ${version}, which needs a newer release of Kontiki`);
  const isValid =
    version === VERSION &&
    ['free', 'bootstrapping', 'running'].includes(fields['state'] as string) &&
    Object.entries(NO_LEASE).every(([name, sample]) => hasTypeOf(sample, fields[name])) &&
    hasTypeOf(0, fields['journal'] ?? 0) &&
    areHolders(fields['holders'] ?? []);
  return isValid ? (fields as unknown as LeaseRecord) : 'damaged';
}

/** Whether the journal has all that the last cluster has acknowledged, its locks included. */
export function isJournaled({ cluster, journal }: LeaseRecord): boolean {
  return cluster !== 0 && journal === cluster;
}

/** Whether the holder follows the rules of the journal, and so relies on a renewal only briefly. */
export function isHeldBriefly(record: LeaseRecord): boolean {
  const { state, taker, holders = [] } = record;
  if (state === 'running') return isJournaled(record);
  return state === 'bootstrapping' && taker.startsWith(`${holders[0]?.id}/`);
}

/** The record with a challenge at this position; null if that would tell the other candidates nothing. */
export function withChallenge(record: LeaseRecord, position: LogIndex): LeaseRecord | null {
  const { challenges } = record;
  if (challenges.includes(position) || (position === 0 && challenges.length > 0)) return null;
  if (rankOf(record, position) >= CHALLENGES_MAX) return null;
  const all = [...challenges, position].sort((a, b) => b - a);
  return { ...record, challenges: all.slice(0, CHALLENGES_MAX) };
}

/** The number of challenges with a newer state. */
export function rankOf({ challenges }: LeaseRecord, position: LogIndex): number {
  return challenges.filter(other => other > position).length;
}

/**
 * The record of a lease that has expired. It accounts for what the holder may have done since its last renewal.
 * @param knowsLocks The successor learns of all locks, if the holder wrote a journal.
 */
export function expired(record: LeaseRecord, knowsLocks: boolean): LeaseRecord {
  if (record.state !== 'running') return record;
  return {
    ...record,
    // A cluster gives out fewer than one token per microsecond.
    token: record.token + record.durationMs * 1000,
    lockWaitMs:
      knowsLocks && isJournaled(record)
        ? record.lockWaitMs
        : Math.max(record.lockWaitMs, record.lockTtlMs),
  };
}

/** The record with this cluster as the holder. */
export function heldBy(record: LeaseRecord, cluster: number, firstIndex: LogIndex): LeaseRecord {
  const before = record.cluster === cluster || record.cluster === 0 ? [] : [record.cluster];
  const replaced = [...before, ...record.replaced].slice(0, REPLACED_MAX);
  const token = Math.max(record.token, firstIndex);
  return { ...record, state: 'running', cluster, firstIndex, replaced, token };
}

function parseObject(text: string): Record<string, unknown> {
  try {
    return Object(JSON.parse(text));
  } catch {
    return {};
  }
}

function hasTypeOf(sample: unknown, value: unknown): boolean {
  if (Array.isArray(sample)) return Array.isArray(value) && value.every(one => hasTypeOf(0, one));
  if (typeof sample === 'string') return typeof value === 'string';
  return Number.isSafeInteger(value) && (value as number) >= 0;
}

function areHolders(value: unknown): boolean {
  return (
    Array.isArray(value) && value.every(one => hasTypeOf(0, one?.id) && hasTypeOf('', one.address))
  );
}
