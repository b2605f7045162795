// The settings and services that the checks of a state machine need from their node.

import type { Clock, Random } from '../../../core/base/clock.ts';
import type { DriverEvents } from '../../../core/engine/driver/driver-types.ts';
import type { NodeId } from '../../../core/engine/raft/types.ts';
import type { Backup } from '../backups/options.ts';
import type { ProgressFile } from '../machine/apply-progress.ts';
import type { DevChecksParts } from '../machine/dev-checks.ts';

/** The files of a node besides its log and its state. */
export interface SideFiles {
  readonly progress?: ProgressFile;
  /** Durably saves a state that is about to be replaced, and resolves to the path. */
  setAside(capture: () => Promise<Backup>): Promise<string>;
}

export interface ConsistencyParts {
  readonly id: NodeId;
  /** @internal Missing without a directory. */
  readonly sideFiles?: SideFiles | undefined;
  readonly clock: Clock;
  readonly random: Random;
  /** The interval of the divergence check, in which the nodes compare checksums of their results. */
  readonly compareMs: number;
  readonly electionMs: number;
  readonly requestTimeoutMs: number;
  readonly devChecks?: DevChecksParts | undefined;
  readonly log: NonNullable<DriverEvents['log']>;
  /** Logs errors of the user's functions that no caller receives. */
  readonly failed: (text: string) => void;
  /** Logs warnings that must not go unnoticed when there is no logger. */
  readonly warn: (text: string) => void;
}
