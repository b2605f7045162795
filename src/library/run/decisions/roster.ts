// The replicated record of the launchers and their releases, and its changes. It is stored as JSON, so the property names
// are a format. The names of rules are those of src/library/run/README.md.

import type { NodeId } from '../../../core/engine/raft/types.ts';
import type { FailedStart, ReleaseFailure } from '../../../shared/health/application.ts';

const FAILED_RELEASES_MAX = 5;

/** What a member of a cluster without data has at the path of the file. */
export type Offer =
  | { readonly kind: 'none' }
  | { readonly kind: 'file'; readonly hash: string }
  /** Its folder shows that it has belonged to a cluster with data. */
  | { readonly kind: 'earlier' };

/** The address of a launcher's proxy. */
export interface Address {
  readonly host: string;
  readonly port: number;
}

/** The location of a launcher's --dir. */
export interface Place {
  /** The machine's host name, or LOOPBACK_MACHINE. */
  readonly machine: string;
  /** Absolute, and without links. */
  readonly path: string;
  /** The absolute path as the user has given it, if that has links. */
  readonly alias?: string;
}

export interface LauncherRecord {
  readonly release: string;
  readonly hasBackups: boolean;
  /** Its patterns of --ignore. Absent without --dir. */
  readonly ignored?: readonly string[] | undefined;
  /** Absent without --dir, and before cluster format 14. */
  readonly place?: Place;
  /** Its last release that has served on some node. Null if that is unknown. */
  readonly proven: string | null;
  /** Its release has failed since the launcher started. */
  readonly hasFailed?: true;
  /** An operator has given it a file that replaces the database. */
  readonly replaces?: true;
  /** An operator has asked it to run the application. The next start that serves, or its own failure, ends that. */
  readonly isChosen?: true;
  readonly offer?: Offer | undefined;
  /** Absent until the launcher has probed the others, like `unreached`. */
  readonly address?: Address;
  /** The launchers to whose address it can't connect. */
  readonly unreached?: readonly NodeId[];
}

export interface Serving extends Address {
  readonly epoch: number;
  readonly node: NodeId;
  /** A random string, by which it recognizes the requests that other launchers forward. */
  readonly key: string;
}

/** The permissions and the owner of the application's file. */
export interface FileAccess {
  readonly mode: number;
  readonly uid: number;
  readonly gid: number;
}

export interface Roster {
  /** The release that has served last. */
  readonly release: string | null;
  /** The release to which a launcher has changed last, which is the aim of a rollout or a rollback. */
  readonly deployed?: string;
  /** It counts only while its epoch holds the election. */
  readonly serving: Serving | null;
  /** The reason for the last orderly end of an epoch. */
  readonly stop?: { readonly epoch: number; readonly reason: string };
  readonly failure: FailedStart | null;
  /** The last failure of each release, the newest first. */
  readonly failures?: readonly ReleaseFailure[];
  /** The hash of the file with which the cluster began. */
  readonly seed: string | null;
  /** As the active node has last seen it. Absent for a folder, and in a roster of 0.12. */
  readonly access?: FileAccess;
  readonly launchers: Readonly<Record<NodeId, LauncherRecord>>;
}

export type RosterChange = (roster: Roster) => Roster;

export const EMPTY_ROSTER: Roster = {
  release: null,
  serving: null,
  failure: null,
  seed: null,
  launchers: {},
};

/**
 * The roster change for a launcher that has started. All offers end, because their launchers may have stopped, and the files
 * changed since.
 */
export function registered(
  id: NodeId,
  { release, hasBackups, ignored }: Pick<LauncherRecord, 'release' | 'hasBackups' | 'ignored'>,
  members: readonly NodeId[],
): RosterChange {
  return roster => {
    const known = roster.launchers[id];
    // A new member has no previous release. It may be behind a rollout, so it must not take over.
    const isProven = roster.release === release || (known === undefined && roster.release !== null);
    const others = members.flatMap(member => {
      const other = roster.launchers[member];
      return other === undefined ? [] : [[member, { ...other, offer: undefined }] as const];
    });
    const proven = isProven ? release : (known?.proven ?? null);
    const own: LauncherRecord = { release, hasBackups, proven, ...(ignored && { ignored }) };
    const serving = roster.serving?.node === id ? null : roster.serving;
    const launchers = { ...Object.fromEntries(others), [id]: own };
    const isDeploy = known !== undefined && known.release !== release;
    return { ...roster, serving, launchers, ...(isDeploy && { deployed: release }) };
  };
}

export function offered(id: NodeId, offer: Offer): RosterChange {
  return withLauncher(id, own => ({ ...own, offer }));
}

export function placed(id: NodeId, place: Place | undefined): RosterChange {
  return withLauncher(id, own => (place === undefined ? own : { ...own, place }));
}

export function reporting(
  id: NodeId,
  address: Address,
  unreached: readonly NodeId[],
): RosterChange {
  return withLauncher(id, own => ({ ...own, address, unreached }));
}

export function replacing(id: NodeId, isWanted: boolean): RosterChange {
  return withLauncher(id, ({ replaces: _, ...own }) =>
    isWanted ? { ...own, replaces: true } : own,
  );
}

export function choosing(id: NodeId, isChosen: boolean): RosterChange {
  return withLauncher(id, ({ isChosen: _, ...own }) => (isChosen ? { ...own, isChosen } : own));
}

export function seeded(hash: string): RosterChange {
  return roster => ({ ...roster, seed: hash });
}

export function withAccess(access: FileAccess | undefined, change: RosterChange): RosterChange {
  return roster => ({ ...change(roster), ...(access && { access }) });
}

export function served(serving: Serving, release: string): RosterChange {
  return roster => {
    const launchers = Object.entries(roster.launchers).map(
      ([id, { isChosen: _ended, ...launcher }]) => {
        const { hasFailed: _, ...rest } = launcher;
        return [id, launcher.release === release ? { ...rest, proven: release } : launcher];
      },
    );
    return { ...roster, serving, release, launchers: Object.fromEntries(launchers) };
  };
}

export function stoppedServing(epoch: number, reason: string | null): RosterChange {
  const stop = reason !== null && { stop: { epoch, reason } };
  return roster =>
    roster.serving?.epoch === epoch ? { ...roster, serving: null, ...stop } : roster;
}

/**
 * The roster change that records a failure of the application.
 * @param isOnTrial The release is new, and has not served for long. Its node is then no longer ready, which stops a rollout.
 */
export function failed(id: NodeId, failure: FailedStart, isOnTrial: boolean): RosterChange {
  const mark = withLauncher(id, own => ({ ...own, proven: null, hasFailed: true }));
  return roster => ({ ...choosing(id, false)(isOnTrial ? mark(roster) : roster), failure });
}

/** Adds to the history what `change` records as the last failure. It counts once, also if the change is repeated. */
export function withHistory(hasServed: boolean, change: RosterChange): RosterChange {
  return roster => {
    const changed = change(roster);
    const earlier = failuresOf(roster);
    const failure = changed.failure!;
    const same = earlier.find(({ release }) => release === failure.release);
    const isRepeated = same?.at === failure.at && same.node === failure.node;
    const count = (same?.count ?? 0) + Number(!isRepeated);
    const failures = [{ ...failure, count, hasServed }, ...earlier.filter(one => one !== same)];
    return { ...changed, failures: failures.slice(0, FAILED_RELEASES_MAX) };
  };
}

export function failuresOf({ failures, failure }: Roster): readonly ReleaseFailure[] {
  return failures ?? (failure === null ? [] : [{ ...failure, count: 1 }]);
}

function withLauncher(id: NodeId, change: (own: LauncherRecord) => LauncherRecord): RosterChange {
  return roster => {
    const own = roster.launchers[id];
    if (own === undefined) return roster;
    return { ...roster, launchers: { ...roster.launchers, [id]: change(own) } };
  };
}
