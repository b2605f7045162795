// The options that joinCluster() chooses for a service with a store. The simulator runs the same ones.

import type { CheckpointSettings } from '../../stores/checkpoint-options.ts';

export function optionsWithStore(checkpoint: CheckpointSettings): {
  readonly anyReplicaCount: true;
  readonly stateOnEveryInstance: true;
  readonly checkpoint: CheckpointSettings;
} {
  return {
    anyReplicaCount: true,
    stateOnEveryInstance: true,
    checkpoint: { ...checkpoint, requireLease: true },
  };
}
