// Runs a written scenario on the simulated platform, for faults that random seeds have found. Unlike a seed, it keeps its
// meaning when the server or the simulator changes.

import { expect } from 'vitest';
import type { BackupConfig, ServerConfig } from '../../../src/etcd/server/config/config.ts';
import { drawPlan } from '../../../src/verify/sim/faults/swarm.ts';
import { PeerNetwork } from '../../../src/verify/sim/host/network/network.ts';
import { Judge } from '../../../src/verify/sim/oracles/judge.ts';
import { sleep, unexpected, until } from '../../../src/verify/sim/server/context.ts';
import { watchBackups } from '../../../src/verify/sim/server/oracles/backups.ts';
import { healthProblem } from '../../../src/verify/sim/server/oracles/health.ts';
import { Platform } from '../../../src/verify/sim/server/platform/platform.ts';
import { BACKUP_MOUNT } from '../../../src/verify/sim/server/platform/values.ts';
import { Prng } from '../../../src/verify/sim/time/prng.ts';
import { Process } from '../../../src/verify/sim/time/process.ts';
import { World } from '../../../src/verify/sim/time/world.ts';

export const BACKUPS: BackupConfig = {
  dir: BACKUP_MOUNT,
  restores: true,
  choices: {},
  keep: 1,
  schedule: { kind: 'interval', ms: 5000 },
  command: null,
  commandTimeoutMs: 1000,
};
const CHART: Partial<ServerConfig> = {
  autoRepair: true,
  autoMembers: true,
  walDir: '',
  rootPasswordFile: null,
  retention: null,
  backup: BACKUPS,
  memberProof: { secret: 'a secret', scope: 'prod' },
};

function setUp(nodes: number, seed: number, config: Partial<ServerConfig>) {
  const plan = drawPlan({ seed, plan: { servers: true, classes: [], nodes, tickMs: 200 } });
  const world = new World();
  const control = Object.assign(new Process(world, 0, 0), { requests: 1 });
  const lines: string[] = [];
  const context = {
    seed,
    plan,
    world,
    control,
    judge: new Judge(world),
    network: new PeerNetwork(world, new Prng(seed), plan),
    log: (source: string, text: string) => void lines.push(`${world.nowMs} ${source}: ${text}`),
  };
  const platform = new Platform(context);
  const { main } = platform;
  main.configure({ ...CHART, ...config });
  watchBackups(platform);
  return {
    platform,
    main,
    context,
    lines,
    pass: (ms: number) => sleep(context, ms),
    until: async (holds: () => unknown) =>
      expect(await until(context, () => Boolean(holds()), 60_000), `${holds}`).toBe(true),
    async healthy() {
      await until(context, () => healthProblem(main) === null, 60_000);
      expect(healthProblem(main)).toBeNull();
    },
  };
}

/** `play` begins with a healthy cluster. */
export async function serverScenario(
  { nodes = 3, seed = 1, ...config }: Partial<ServerConfig> & { nodes?: number; seed?: number },
  play: (scene: ReturnType<typeof setUp>) => Promise<void>,
): Promise<void> {
  const scene = setUp(nodes, seed, config);
  const { world, judge, control } = scene.context;
  let isDone = false;
  control.stir();
  scene
    .healthy()
    .then(() => play(scene))
    .then(() => (isDone = true), unexpected(scene.context));
  await world.runUntil(600e6, () => isDone);
  expect(judge.violation?.message, scene.lines.slice(-40).join('\n')).toBeUndefined();
  expect(isDone).toBe(true);
}
