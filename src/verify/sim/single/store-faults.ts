// The faults of a service's store: it is slow, fails for a while, or loses data (docs/reference/guarantees.md).

import type { Platform } from '../instances/platform.ts';
import type { Prng } from '../time/prng.ts';
import { crashAll, type Fault, type Outcome, SERVICE_OUTAGE_MS } from './service-fault.ts';

const boundMs = SERVICE_OUTAGE_MS.storeDown;
const HARMLESS = { keepsLocks: true, failsNoCall: true };

export const disturbStore: Fault = (platform, chance) => {
  const faults = [loseData, fail, fail, fail, forbid, slowDown];
  if (platform.pods.length === 1) faults.push(failDuringRun, failDuringRun);
  return chance.pick(faults)(platform, chance);
};

/** A fault of the store while no instance reaches another. */
export const disturbStandbys: Fault = async (platform, chance) => {
  const { checkpoints } = platform.parts;
  const how = chance.pick(['slow', 'restarting', 'forbidden'] as const);
  if (how === 'forbidden') return forbid(platform);
  if (how === 'slow') checkpoints!.latencyMs = 250;
  else checkpoints!.fault = how;
  await platform.pass(how === 'slow' ? 20_000 : chance.between(100, 1000));
  checkpoints!.heal();
  return { what: `the store of standbys was ${how}`, boundMs, pods: platform.pods, ...HARMLESS };
};

async function loseData(platform: Platform, chance: Prng): Promise<Outcome> {
  const { checkpoints } = platform.parts;
  const losesAll = chance.chance(0.5);
  if (losesAll) checkpoints!.empty();
  else checkpoints!.newest = null;
  await platform.pass(2 * boundMs);
  return revealLoss(platform, losesAll ? 'the store was emptied' : 'the checkpoint was deleted');
}

async function fail(platform: Platform, chance: Prng): Promise<Outcome> {
  const { checkpoints, world } = platform.parts;
  const { pods } = platform;
  const fault = chance.pick([
    'down',
    'down',
    'flaky',
    'unwritable',
    'restarting',
    'forbidden',
  ] as const);
  checkpoints!.fault = fault;
  const downMs = chance.pick([500, 3000, 15_000]);
  await platform.pass(downMs);
  checkpoints!.heal();
  const outcome = { what: `the store was ${fault}`, boundMs, pods, fromMs: world.nowMs };
  return pods.length > 1 && downMs === 500 ? { ...outcome, ...HARMLESS } : outcome;
}

async function forbid(platform: Platform): Promise<Outcome> {
  const { checkpoints } = platform.parts;
  checkpoints!.fault = 'forbidden';
  await platform.pass(2000);
  checkpoints!.heal();
  await platform.pass(boundMs);
  return revealLoss(platform, 'the role lacked its rights');
}

async function slowDown(platform: Platform, chance: Prng): Promise<Outcome> {
  const { checkpoints } = platform.parts;
  checkpoints!.latencyMs = chance.pick([600, 900]);
  await platform.pass(chance.between(3000, 15_000));
  checkpoints!.heal();
  return revealLoss(platform, 'the store was slow');
}

/** A run of the only instance finishes four seconds into an outage that outlasts its lock. */
async function failDuringRun(platform: Platform, chance: Prng): Promise<Outcome> {
  const { checkpoints, judge, world } = platform.parts;
  const { pods } = platform;
  const { id, node, process } = pods[0]!;
  const ends: (() => void)[] = [];
  process.enter(() =>
    node!.schedule('long', 'every 86400000', ({ attempt }) => {
      judge.check('once', id, attempt === 1, () => 'a run that had finished was repeated');
      return new Promise<void>(end => ends.push(end));
    }),
  );
  await platform.pass(1000);
  process.enter(() => void node!.schedules.runNow('long'));
  await platform.until('the run', () => ends.length > 0);
  checkpoints!.fault = chance.pick(['down', 'restarting'] as const);
  await platform.pass(4000);
  process.enter(() => ends[0]?.());
  await platform.pass(16_000);
  checkpoints!.heal();
  return { what: 'the store was away during a run', boundMs, pods, fromMs: world.nowMs };
}

/** Only a crash of all instances shows whether the store has what they have acknowledged. */
async function revealLoss(platform: Platform, what: string): Promise<Outcome> {
  return { ...(await crashAll(platform)), what: `${what} before all vanished` };
}
