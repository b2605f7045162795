import { expect, test } from 'vitest';
import { keptProblems } from '../../../src/verify/sim/oracles/verdict.ts';
import { verdictsOf } from '../../../src/verify/sim/server/oracles/health.ts';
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
