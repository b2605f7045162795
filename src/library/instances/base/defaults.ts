// The options that createNode() and joinCluster() choose for an instance. In the layers below, an omitted switch is off.

import { invalid } from '../../../core/base/check-options.ts';
import type { AnyStateMachine } from '../../node/interfaces/state-machine.ts';
import { type CheckpointSettings, hasJournal } from '../../stores/checkpoint-options.ts';
import type { InstanceOptions } from './options.ts';

/** Keeps the state on every instance, and requires the lease and the journal of a store, unless the options say otherwise. */
export function withSafeDefaults<M extends AnyStateMachine>(
  options: InstanceOptions<M>,
): InstanceOptions<M> {
  const { stateOnEveryInstance = true, checkpoint } = options;
  if (checkpoint === undefined) return { ...options, stateOnEveryInstance };
  const { store, requireLease = true } = checkpoint;
  if (requireLease && store.loadLease === undefined) {
    throw invalid(
      'checkpoint.store has no loadLease() and saveLease(), so two clusters could run at once and lose writes. Add both methods (docs/guide/stores.md#a-store-of-your-own), or accept that risk with checkpoint.requireLease: false.',
    );
  }
  if (requireLease && !hasJournal(store)) {
    throw invalid(
      'the checkpoint store has no journal, so a crash of all instances would lose acknowledged writes. Give it its own loadJournal(), appendJournal() and pruneJournal() (docs/guide/stores.md#a-store-of-your-own), or accept that risk with createNode() and checkpoint.requireLease: false.',
    );
  }
  return { ...options, stateOnEveryInstance, checkpoint: { ...checkpoint, requireLease } };
}

/** The options of joinCluster() for a service with a store. The simulator runs the same ones. */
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
