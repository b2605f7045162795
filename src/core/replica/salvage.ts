// Plans the recovery of a damaged directory that holds the last copy of the data. The recovery continues from the
// database, a snapshot or the empty state, whichever gets furthest with the intact entries of the log. A server
// recovers intact data in the same way, because only a rewrite can advance its revision.

import { KontikiError } from '../base/errors.ts';
import { membersOf } from '../engine/raft/quorum.ts';
import {
  type Entry,
  type LogId,
  type LogIndex,
  NO_DATA,
  type NodeId,
  ORIGIN,
  type PersistentState,
  type SnapshotMeta,
} from '../engine/raft/types.ts';
import type { Identity, Notes } from '../engine/storage/log-store.ts';
import { readNotes } from '../engine/storage/notes.ts';
import type { Inspection } from '../engine/storage/salvage/inspect.ts';
import {
  entriesAfter,
  type LogOutline,
  outlineOf,
} from '../engine/storage/salvage/intact-entries.ts';
import {
  beginSalvage,
  finishSalvage,
  nextKeptDirectory,
} from '../engine/storage/salvage/rewrite.ts';
import type { PeerAddress } from '../engine/wire/introduction.ts';
import {
  AddressBook,
  addressesIn,
  EMPTY_CONFIG,
  type MembershipVersion,
  memberIdsIn,
  pendingVotersIn,
} from '../members/address-book.ts';
import type { RecoveryStore, Salvage } from './lost-quorum.ts';

export type { Inspection };

/** A state machine's own durable state. */
export interface DatabaseState {
  /** The last entry that it includes; index 0 if it is empty, missing or damaged. */
  readonly applied: LogId;
  /** Its address book. */
  readonly book: Uint8Array;
  /** A sentence on its damage; null if it is intact or missing. */
  readonly damage: string | null;
}

export interface SalvageSources {
  readonly inspection: Inspection;
  /** Null for a state machine in memory. */
  readonly database: DatabaseState | null;
  /** Reads the address book of a snapshot. */
  bookOf(snapshot: SnapshotMeta): Promise<Uint8Array>;
  /** The id of this node, for a directory whose files no longer say it. Throws if it is unknown. */
  ownId(membership: MembershipVersion): NodeId;
}

export interface SalvagePlan {
  readonly salvage: Salvage;
  readonly identity: Identity;
  /** The source's position as `snapshot`, and the intact entries after it. */
  readonly state: PersistentState;
  readonly membership: MembershipVersion;
  /** The nodes that lost entries may have made voters, as far as the intact data names them. */
  readonly possibleVoters: readonly PeerAddress[];
  /** The directory for the old files, relative to the data directory. */
  readonly kept: string;
}

/** Lists everything that keeps the node from starting with its own data. Empty for a sound or a new directory. */
export function damageOf({ inspection, database }: SalvageSources): string[] {
  const { recovered, snapshots, snapshotDamage } = inspection;
  const damage = [...inspection.damage];
  if (database?.damage) damage.push(database.damage);
  const applied = database?.applied.index ?? 0;
  if (recovered === null) {
    const hasState = applied > 0 || snapshots.length > 0;
    if (hasState && damage.length === 0) damage.push('the log is missing');
  } else {
    const base = recovered.snapshot.last.index;
    const last = Math.max(base, recovered.entries.at(-1)?.index ?? 0);
    if (applied > last)
      damage.push(`the log ends at entry ${last}, but the database has applied entry ${applied}`);
    if (database !== null && applied < base)
      damage.push(
        `the log was compacted up to entry ${base}, but the database ends at entry ${applied}`,
      );
    else if (applied < base && !snapshots.some(({ last }) => last.index === base))
      damage.push(`the log was compacted up to entry ${base}, but no intact snapshot ends there`);
  }
  // Beside an intact database and log, snapshots serve only other members.
  return damage.length === 0 && database !== null ? [] : [...damage, ...snapshotDamage];
}

/** Throws a KontikiError if nothing can be salvaged. */
export async function planSalvage(sources: SalvageSources): Promise<SalvagePlan> {
  const { inspection, database } = sources;
  const damage = damageOf(sources);
  const outline = outlineOf(inspection.log.records);
  const { source, base, entries, meta } = furthestSource(sources);
  const last = entries.at(-1) ?? base;
  if (last.index === 0) throw nothingLeftError(damage);
  const stateBook = source === 'database' ? database!.book : NO_DATA;
  const book = meta === null ? stateBook : await sources.bookOf(meta);
  const intact = damage.length === 0 ? inspection.recovered : null;
  const snapshot = meta ?? (intact ? exactMetaAt(base, intact) : metaAt(base, book, outline));
  const membership = newestMembership(snapshot, book, entries, inspection.log.owner);
  const identity = inspection.identity ?? rebuiltIdentity(sources, membership);
  const commitIndex = Math.min(last.index, Math.max(base.index, outline.commitIndex));
  const hardState = { currentTerm: Math.max(outline.term, last.term), votedFor: 0, commitIndex };
  const kept = await nextKeptDirectory(inspection.disk);
  const lastKnownIndex = Math.max(last.index, outline.lastKnownIndex);
  const { end } = outline;
  const reachesEnd = end?.index === lastKnownIndex && end.index === last.index;
  const salvage: Salvage = {
    damage,
    source,
    sourceIndex: base.index,
    lastKnownIndex,
    isComplete: reachesEnd && end.term === last.term && !inspection.isMarked,
    keptIn: inspection.disk.describe(kept),
  };
  const later = outline.configEntries.filter(({ index }) => index >= membership.index);
  const books = [book, database?.book ?? NO_DATA, ...later.map(({ data }) => data)];
  const possibleVoters = salvage.isComplete ? [] : nodesIn(books);
  const state = { hardState, snapshot, entries };
  return { salvage, identity, state, membership, possibleVoters, kept };
}

function nodesIn(books: readonly Uint8Array[]): PeerAddress[] {
  return books.flatMap(book => [...addressesIn(book)]).map(([id, address]) => ({ id, address }));
}

interface Source {
  readonly source: Salvage['source'];
  readonly base: LogId;
  readonly meta: SnapshotMeta | null;
  readonly entries: readonly Entry[];
}

function furthestSource({ inspection, database }: SalvageSources): Source {
  const from = (source: Source['source'], base: LogId, meta: SnapshotMeta | null): Source => {
    return { source, base, meta, entries: entriesAfter(base, inspection.log.records) };
  };
  const applied = database?.applied ?? ORIGIN;
  const all = [
    ...(applied.index > 0 ? [from('database', applied, null)] : []),
    ...inspection.snapshots.map(meta => from('snapshot', meta.last, meta)),
    from('log', ORIGIN, null),
  ];
  const reach = ({ base, entries }: Source): LogIndex => base.index + entries.length;
  return all.reduce((best, next) => (reach(next) > reach(best) ? next : best));
}

function exactMetaAt(last: LogId, { snapshot, entries }: PersistentState): SnapshotMeta {
  const entry = entries.findLast(
    ({ config, index }) => config !== null && index > snapshot.last.index && index <= last.index,
  );
  const { config, configIndex } = snapshot;
  return { last, config: entry?.config ?? config, configIndex: entry?.index ?? configIndex };
}

/**
 * The configuration at `last`, as far as the log still has it. If the log may have lost a later one, the other members
 * in the state's address book count as voters, and so do the learners whose promotion is no longer pending there.
 */
function metaAt(last: LogId, book: Uint8Array, outline: LogOutline): SnapshotMeta {
  const known = [
    { config: EMPTY_CONFIG, configIndex: 0 },
    ...outline.bases.filter(base => base.last.index <= last.index),
    ...outline.configEntries.map(({ config, index }) => ({ config: config!, configIndex: index })),
  ].filter(({ configIndex }) => configIndex <= last.index);
  const { config, configIndex } = known.reduce((a, b) => (b.configIndex >= a.configIndex ? b : a));
  const entries = outline.configEntries.filter(({ index }) => index === configIndex);
  const isNewest = entries.some(({ data }) => String(data) === String(book));
  const isRecorded = outline.bases.some(base => base.last.index === last.index);
  if (isNewest || isRecorded) return { last, config, configIndex };
  const wasPending = entries.flatMap(({ data }) => pendingVotersIn(data));
  const isPromoted = (id: NodeId) =>
    config.learners.includes(id) && wasPending.includes(id) && !pendingVotersIn(book).includes(id);
  const added = memberIdsIn(book).filter(id => !membersOf(config).includes(id) || isPromoted(id));
  const voters = [...config.voters, ...added];
  const learners = config.learners.filter(id => !added.includes(id));
  return { last, config: { ...config, voters, learners }, configIndex };
}

function newestMembership(
  { config, configIndex }: SnapshotMeta,
  data: Uint8Array,
  entries: readonly Entry[],
  owner: Identity | null,
): MembershipVersion {
  const book = new AddressBook(owner?.clusterId);
  book.restore({ index: configIndex, config, data });
  for (const entry of entries) book.append(entry);
  return book.newest;
}

/** A cluster id of 0 is accepted by every peer; the address book has the cluster's real identity. */
function rebuiltIdentity(sources: SalvageSources, membership: MembershipVersion): Identity {
  const { owner } = sources.inspection.log;
  const nodeId = owner?.nodeId ?? sources.ownId(membership);
  const birth = membership.members.get(nodeId)?.birth;
  return { clusterId: owner?.clusterId ?? 0, nodeId, ...(birth ? { birth } : {}) };
}

function nothingLeftError(damage: readonly string[]): KontikiError {
  const text =
    `${damage.join('; ')}. No intact database or snapshot is left, and the log does not start at its first ` +
    'entry, so nothing can be salvaged here. Choose another member, or restore a backup.';
  return new KontikiError('STORAGE_CORRUPT', 'not-applied', text);
}

export async function notesOf({ disk }: Inspection): Promise<Notes> {
  return readNotes(disk, await disk.list(''));
}

/** The new log of a salvaged directory, without its hard state. */
export type SalvagedLog = Pick<PersistentState, 'snapshot' | 'entries'>;

/**
 * Presents a plan as a store to forceNewCluster(), whose one append rewrites the directory.
 * @param prepare Runs while the directory is blocked. It gets the entries that start the new cluster.
 */
export function salvageStore(
  { inspection, database }: SalvageSources,
  plan: SalvagePlan,
  prepare: (added: readonly Entry[]) => Promise<SalvagedLog>,
): RecoveryStore {
  const { disk } = inspection;
  const { identity, state, kept } = plan;
  return {
    identity,
    recovered: state,
    append({ hardState, entries }, done) {
      const rewrite = async () => {
        await beginSalvage(disk, kept);
        const log = await prepare(entries);
        const commitIndex = Math.max(hardState!.commitIndex, log.snapshot.last.index);
        await finishSalvage(disk, kept, {
          identity,
          state: { ...log, hardState: { ...hardState!, commitIndex } },
          snapshot: database === null ? log.snapshot.last : null,
        });
      };
      rewrite().then(() => done(null), done);
    },
    flush() {},
    // The rewrite has already moved the recovery record away.
    async keepHeir() {},
    close: () => inspection.close(),
  };
}
