// The status of the application of `kontiki run`. The console's API and `kontiki status -o json` publish these shapes.

import type { StartProgress, Traffic, UnreadyReason } from '../../core/base/launcher-status.ts';

export interface ApplicationStatus {
  /** The name of the node on which the application serves; null while it does not. */
  readonly active: string | null;
  /** Since when it serves there, in milliseconds since 1970; null if that is unknown. */
  readonly since: number | null;
  /** The `--release` that serves or has served last. Empty without that flag, and null if none has served. */
  readonly release: string | null;
  /** The reason why it does not serve, in English; null while it does. */
  readonly waitsFor: string | null;
  readonly start: ApplicationStart | null;
  readonly nodes: readonly ApplicationNode[];
  readonly lastFailure: FailedStart | null;
  /** The last failure of each of the last releases that have failed, the newest first. */
  readonly failures: readonly (ReleaseFailure & { readonly output: readonly string[] | null })[];
  /** Null if no node has a backup location. */
  readonly backups: {
    /** The latest time that can be restored; null before the first backup, and while the location lacks it or can't be read. */
    readonly restorableAt: number | null;
  } | null;
  /** Of all nodes that answer. */
  readonly traffic: Traffic;
}

export interface ApplicationStart extends StartProgress {
  readonly node: string;
  readonly release: string;
}

export interface ApplicationNode {
  readonly id: string;
  readonly name: string;
  readonly role: 'active' | 'starting' | 'stopping' | 'standby' | 'unreachable';
  /** Null if it has never started. */
  readonly release: string | null;
  /** As `/_kontiki/ready` answers. Null, like the following values, without a recent status of the node. */
  readonly isReady: boolean | null;
  readonly unready: UnreadyReason | null;
  readonly freeBytes: number | null;
  readonly lacksRoom: boolean | null;
}

/** A start that has failed, or a run that has ended by itself. `kontiki run` stores it as JSON. */
export interface FailedStart {
  readonly node: string;
  readonly release: string;
  /** Null if the command has not exited with a code. */
  readonly exitCode: number | null;
  readonly reason: string;
  /** In milliseconds since 1970. */
  readonly at: number;
}

/** The last failure of a release. It is stored as JSON too. */
export interface ReleaseFailure extends FailedStart {
  /** The number of this release's failures. */
  readonly count: number;
  /** False if the start has failed. Absent for a failure that 0.12 has stored. */
  readonly hasServed?: boolean;
}

/** The local launcher's knowledge from the replicated state, which may be old. */
export interface ApplicationFacts
  extends Pick<ApplicationStatus, 'active' | 'release' | 'waitsFor' | 'lastFailure'> {
  /** The id of the member that holds the election. */
  readonly holder: number | null;
  /** Whether this launcher has a backup location. `launchers` has that only once it has joined. */
  readonly hasBackups?: boolean;
  /** The ids of the members whose release may run. Missing if that holds for all. */
  readonly runsOn?: readonly number[];
  /** What lets it run on the others, unless that is the serving release. */
  readonly runsOnStep?: string;
  /** By the ids of the members. */
  readonly launchers: Readonly<
    Record<number, { readonly release: string; readonly hasBackups: boolean }>
  >;
  readonly failures: readonly ReleaseFailure[];
}
