// Assembles an instance. The caller supplies the clock and the random source, so the simulator runs the same code.

import { randomId, wallOf } from '../../../core/base/clock.ts';
import { messageOf } from '../../../core/base/errors.ts';
import { logTo } from '../../../core/base/log.ts';
import { startError } from '../../../core/engine/driver/errors.ts';
import { COMPARE_MS, ELECTION_MS } from '../../../core/replica/settings.ts';
import type { AnyStateMachine } from '../../node/interfaces/state-machine.ts';
import { createNodeOn, type Surroundings } from '../../node/open/open-node.ts';
import type { KontikiNode } from '../../node/runtime/node.ts';
import { leaseMsOf } from '../../stores/checkpoint-options.ts';
import type { InstanceOptions } from '../base/options.ts';
import { Instance } from '../host/instance.ts';
import type { InstanceParts } from '../host/parts.ts';
import { Discovery } from '../peers/discovery.ts';

/** The log is in memory, and each new instance reads what follows the last snapshot. */
const LOG = { snapshotCount: 5000, trailingEntries: 1000 };
const EXTERNAL_DISCOVERY_DEFAULTS = { foundersMin: 3, lostAfterMs: 30_000, quietMs: 2000 };
const SELF_REGISTRATION_DEFAULTS = { foundersMin: 1, lostAfterMs: 5000, quietMs: 200 };
/**
 * The heartbeats in one election timeout. They are fewer than between named nodes, because they cost every instance, even an
 * idle one.
 */
export const HEARTBEATS_PER_ELECTION = 4;
const HAND_OVER_MS = 20_000;

/**
 * Opens a node as one of several interchangeable instances.
 * @param places Candidate addresses; the instance listens on the first free one.
 */
export async function openInstance<M extends AnyStateMachine>(
  { addressWait, ...options }: InstanceOptions<M> & Pick<InstanceParts, 'addressWait'>,
  places: readonly string[],
  surroundings: Surroundings,
  id: number = randomId(surroundings.random),
): Promise<KontikiNode<M>> {
  try {
    const parts = { ...partsOf({ ...options, id }, surroundings), places, addressWait };
    const node = createNodeOn(
      { ...options, id },
      surroundings,
      (machine, events) => new Instance({ ...parts, machine, events }),
    );
    await node.start();
    return node;
  } catch (error) {
    throw startError(error);
  }
}

function partsOf<M extends AnyStateMachine>(
  options: InstanceOptions<M> & { readonly id: number },
  surroundings: Surroundings,
): Omit<InstanceParts, 'places' | 'machine' | 'events'> {
  const { logger, machine, onYield, handOverMs = HAND_OVER_MS } = options;
  const log = logTo(logger);
  const source = new Discovery(options.instances, surroundings.clock, log);
  const alarm =
    (logger?.error === undefined && surroundings.warn) || ((text: string) => log('error', text));
  const give = async () => onYield?.(machine);
  const yielded = () => void give().catch(error => alarm(`onYield() threw: ${messageOf(error)}`));
  const settings = settingsOf(options, source, surroundings);
  return {
    options: {
      ...LOG,
      heartbeatMs: (options.electionMs ?? ELECTION_MS) / HEARTBEATS_PER_ELECTION,
      ...options,
    },
    surroundings,
    settings,
    source,
    handOverMs,
    checkpoint: options.checkpoint,
    compareMs: options.compareMs ?? COMPARE_MS,
    log,
    warn: (logger?.warn === undefined && surroundings.warn) || (text => log('warn', text)),
    alarm,
    yielded,
  };
}

function settingsOf<M extends AnyStateMachine>(
  options: InstanceOptions<M> & { readonly id: number },
  source: Discovery,
  { clock, random, hostName }: Surroundings,
): InstanceParts['settings'] {
  const usual =
    source.register === undefined ? EXTERNAL_DISCOVERY_DEFAULTS : SELF_REGISTRATION_DEFAULTS;
  const { anyReplicaCount = false, lostAfterMs = usual.lostAfterMs } = options;
  const { foundersMin = anyReplicaCount ? 1 : usual.foundersMin } = options;
  const { cluster: name = '', zone = '', voters: votersMax = 5 } = options;
  // Instances probe each other once a second, however short the election timeout is.
  const electionMs = Math.max(options.electionMs ?? 0, ELECTION_MS);
  return {
    name,
    zone,
    id: options.id,
    host: options.name ?? hostName ?? `node ${options.id}`,
    since: Math.floor(wallOf(clock)),
    random,
    version: options.machine.commandVersion ?? 1,
    holdsUpgrade: options.finishUpgrade === false,
    trustsRefusals: anyReplicaCount,
    leaseMs: options.checkpoint && leaseMsOf(options.checkpoint),
    hostName: hostName ?? '',
    hasLeaseReads: options.leaseReads === true,
    votersMax,
    foundersMin,
    lostAfterMs,
    quietMs: usual.quietMs,
    leaderWaitMs: 4 * electionMs,
    silentMs: 5 * electionMs,
  };
}
