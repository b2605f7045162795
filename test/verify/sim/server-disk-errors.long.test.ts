// Disk errors at each step of a start are reported as such, and the next start succeeds.

import { expect, test } from 'vitest';
import { serverScenario } from './server-scenario.ts';

test('a failed sync at any step of a start or a repair ends the server with STORAGE_FAILED', () =>
  serverScenario({ backup: null }, async ({ main, until, healthy, lines }) => {
    const pod = main.slots[2]!;
    const { volume } = pod;
    const failEachSync = async () => {
      pod.kill();
      for (let step = 0; pod.member === null; step++) {
        let syncs = 0;
        Object.defineProperty(volume, 'failNextSync', { get: () => syncs++ === step, set() {} });
        pod.failure = null;
        await until(() => pod.failure ?? pod.member);
        if (pod.member === null) expect(pod.failure).toMatchObject({ code: 'STORAGE_FAILED' });
      }
      await healthy();
    };
    await failEachSync();
    expect(lines.join('\n')).toMatch(/exits: STORAGE_FAILED: EIO/);
    volume.files.writeFileSync('/kontiki/member/log/0000000001.log', 'damaged'.repeat(2000));
    await failEachSync();
    expect(lines.join('\n')).toMatch(/exits: STORAGE_FAILED: .*condemned/);
  }));
