// The usual beginnings and observations of the tests in virtual time.

import { giveCrashHints } from '../../support/crash-hints.ts';
import { type Machine, VirtualLaunchers } from './virtual-launchers.ts';

export async function started(size = 3, prepare: (world: VirtualLaunchers) => void = () => {}) {
  giveCrashHints();
  const world = new VirtualLaunchers(1, size);
  prepare(world);
  await world.startAll();
  return world;
}

/** All launchers have registered, and the counter is 1. */
export async function serving(size = 3) {
  const world = await started(size);
  await world.run(world.call(await world.serving(), 'add'));
  await world.clock.advance(200);
  return world;
}

export const launcherOf = (machine: Machine) => machine.process!.launcher;
export const applicationOf = (machine: Machine) => machine.process!.site.application!;
export const healthOf = (world: VirtualLaunchers, { id }: Machine) =>
  world.cluster.node(id).health();
export const counterOf = async (world: VirtualLaunchers) =>
  world.run(world.call(await world.serving(), 'get'));
