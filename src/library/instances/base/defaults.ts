// The options that joinCluster() chooses for an instance.

import type { CheckpointSettings } from '../../stores/checkpoint-options.ts';

/** The options for a service with a store. The simulator runs the same ones. */
export function optionsWithStore(checkpoint: CheckpointSettings): {
  readonly anyReplicaCount: true;
  readonly checkpoint: CheckpointSettings;
} {
  return { anyReplicaCount: true, checkpoint };
}
