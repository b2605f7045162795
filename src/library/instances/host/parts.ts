// What an instance is assembled from.

import type { ReplicaEvents } from '../../../core/replica/replica.ts';
import type { CheckpointSettings } from '../../stores/checkpoint-options.ts';
import type { InstanceSettings } from '../core/io.ts';
import type { Discovery } from '../peers/discovery.ts';
import type { IncarnationParts } from '../replica/incarnation.ts';

/** The search for the address of an instance that starts before discovery lists it. */
export interface AddressWait {
  /** Why no address was found yet. */
  readonly problem: string;
  /** Resolves to the candidate addresses. */
  readonly places: Promise<readonly string[]>;
}

export interface InstanceParts extends IncarnationParts {
  readonly settings: Omit<InstanceSettings, 'address'>;
  readonly places: readonly string[];
  /** If set, `places` is a placeholder that no peer can reach. Calls wait there as they wait for a leader. */
  readonly addressWait?: AddressWait | undefined;
  readonly source: Discovery;
  readonly handOverMs: number;
  readonly compareMs: number;
  readonly checkpoint: CheckpointSettings | undefined;
  readonly events: ReplicaEvents;
  /** Reports a problem that needs an operator, even when there is no logger. */
  alarm(text: string): void;
  warn(text: string): void;
  yielded(): void;
}
