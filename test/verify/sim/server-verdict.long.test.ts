import { expect, test } from 'vitest';
import { keptProblems } from '../../../src/verify/sim/oracles/verdict.ts';
import { verdictsOf } from '../../../src/verify/sim/server/oracles/health.ts';
import { runScaleDownHook } from '../../../src/verify/sim/server/platform/scale-down-hook.ts';
import { BACKUPS, serverScenario } from './server-scenario.ts';

const HOURLY = { ...BACKUPS, schedule: { kind: 'interval', ms: 3_600_000 } } as const;

test('a backup that failed while the clock was ahead is no problem once none is due', () =>
  serverScenario({ nodes: 1, backup: HOURLY }, async ({ platform, main, until, pass }) => {
    const pod = main.pods[0]!;
    const problems = () => keptProblems(verdictsOf(main)).join();
    await until(() => pod.member!.backupRecord().last);
    platform.backups.volume.fill(0);
    pod.clockOffsetMs = 48 * 3_600_000;
    await until(() => problems().includes('BACKUP_FAILING'));
    pod.clockOffsetMs = 0;
    await pass(5000);
    expect(problems()).toBe('');
  }));

test('no member of three says "healthy" until the one that has lost its volume votes again', () =>
  serverScenario({ backup: null }, async ({ main, until, pass }) => {
    const pod = main.pods[1]!;
    pod.kill();
    pod.volume = pod.emptyVolume();
    const early = new Set<number>();
    for (let ms = 0; ms < 10_000; ms += 20) {
      await pass(20);
      for (const [node, { health }] of verdictsOf(main)) {
        const { member } = main.pods.find(one => one.node === node)!;
        const { voters } = member!.membership.newestVersion().config;
        if (health === 'healthy' && voters.length === 2) early.add(node);
      }
    }
    expect([...early]).toEqual([]);
    expect(pod.isReady).toBe(true);
    await until(() => keptProblems(verdictsOf(main)).length === 0);
  }));

test('a retired member that stays a learner does not degrade a cluster of two', () =>
  serverScenario({ backup: null }, async ({ main, healthy, until, pass }) => {
    await runScaleDownHook(main, 2);
    main.resize(2);
    await healthy();
    main.partition = 2;
    main.resize(3);
    await until(() => main.slots[2]!.member?.membership.awaitsDeclaration);
    await pass(20_000);
    expect(main.slots[2]!.member!.membership.awaitsDeclaration).toBe(true);
    const healths = [...verdictsOf(main).values()].map(({ health }) => health);
    expect(healths).toEqual(['healthy', 'healthy', 'healthy']);
  }));
