// The parts that everything in a run of servers shares, and waiting in virtual time.

import type { PeerNetwork } from '../host/network/network.ts';
import type { Judge } from '../oracles/judge.ts';
import type { Process } from '../time/process.ts';
import type { World } from '../time/world.ts';
import type { Plan } from '../types.ts';

const POLL_MS = 250;

export interface RunContext {
  readonly seed: number;
  readonly plan: Plan;
  readonly world: World;
  readonly judge: Judge;
  readonly network: PeerNetwork;
  /** The process of the platform, the faults and the operator. */
  readonly control: Process;
  /** Adds a line to the run's log. */
  log(source: string, text: string): void;
}

export function sleep({ world, control }: RunContext, ms: number): Promise<void> {
  return new Promise(resolve => void world.after(ms * 1000, 'check', control, resolve));
}

/** Resolves to whether the condition came to hold in time. */
export async function until(
  context: RunContext,
  holds: () => boolean,
  timeoutMs = Number.POSITIVE_INFINITY,
): Promise<boolean> {
  const endMs = context.world.nowMs + timeoutMs;
  while (!holds()) {
    if (context.world.nowMs >= endMs) return false;
    await sleep(context, POLL_MS);
  }
  return true;
}

/** Reports an error that no code has expected. */
export function unexpected({ judge }: RunContext, node = 0): (error: unknown) => void {
  return error => judge.fail('A-53', node, (error as Error | null)?.stack ?? String(error));
}
