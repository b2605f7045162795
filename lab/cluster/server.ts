// The interface between the scenarios and the two kinds of server: Kontiki's and a student's.

import type { RoleName } from '../../src/core/engine/raft/report.ts';
import type { World } from '../../src/verify/sim/time/world.ts';
import type { AppliedLog } from './applied-log.ts';
import type { Failure } from './failure.ts';
import type { Conditions, Network } from './network.ts';

export type RaftPart = '2A' | '2B' | '2C' | '2D';
export type ServicePart = '3A' | '3B';

export interface Settings {
  readonly servers: number;
  readonly seed?: number;
  readonly network?: Conditions;
  /** Multiplies the deadlines. */
  readonly patience?: number;
  /** Multiplies the numbers of rounds and commands. */
  readonly scale?: number;
  /** The service takes a snapshot after this many commands. */
  readonly snapshotEvery?: number;
  /** The clock of server 0 runs this many times as fast as the others. */
  readonly firstClockSpeed?: number;
  /** The clocks of a student's other servers stand still. */
  readonly onlyClockOf?: number;
}

export interface ServerView {
  readonly role: RoleName;
  readonly term: number;
  readonly votedFor: number | null;
  readonly commitIndex: number;
  readonly lastApplied: number;
  /** The index of the last entry that only the snapshot holds. */
  readonly snapshotIndex: number;
  readonly lastIndex: number;
  /** For an index after `snapshotIndex`, up to `lastIndex`. */
  entryAt(index: number): { readonly term: number; readonly command: string };
}

export interface Server {
  readonly isUp: boolean;
  /** Up, and finished with loading its state. */
  readonly isRunning: boolean;
  /** -1 unless it is running. */
  readonly term: number;
  readonly isLeader: boolean;
  /** The number of snapshots of other servers that replaced its state. */
  readonly snapshotsInstalled: number;
  /** The size of its saved snapshot, or 0. */
  readonly snapshotBytes: number;
  /** Null unless it is running. */
  view(): ServerView | null;
  start(): void;
  kill(): void;
  /** Returns the index of the new entry, or null if the server does not lead. */
  submit(command: string): number | null;
}

/** The parts of a cluster that its servers use. */
export interface Surroundings {
  readonly settings: Settings;
  readonly network: Network;
  readonly applied: AppliedLog;
  /** Ends the scenario after the current event. The first failure counts. */
  report(failure: Failure): void;
}

/** The servers of one cluster, and the checks that are specific to them. */
export interface Implementation<S extends Server> {
  readonly world: World;
  /** Whether entries other than commands may take indexes in the log. */
  readonly hasInternalEntries: boolean;
  createServer(id: number, surroundings: Surroundings): S;
  /** Returns a failure that was not reported to the cluster. */
  check(): Failure | null;
  /** Returns a broken rule that holds up progress, or the failure itself. */
  explain(failure: Failure): Failure;
}
