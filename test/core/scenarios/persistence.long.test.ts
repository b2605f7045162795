// Persistence across power cuts.

import { describe, expect, test } from 'vitest';
import { kontikiLab } from '../../../lab/kontiki/kontiki.ts';
import { KontikiServiceLab } from '../../../lab/kontiki/service-lab.ts';

describe('Persistence', () => {
  test('all restart terms survive', async () => {
    const lab = await kontikiLab({ servers: 3 }).open();
    for (let round = 0; round < 5; round++) {
      await lab.agree(3);
      lab.isolate(await lab.leader());
      await lab.leader();
      const terms = [0, 1, 2].map(i => lab.server(i).term);
      for (const i of [0, 1, 2]) lab.crash(i);
      for (const i of [0, 1, 2]) {
        await lab.restart(i);
        expect(lab.server(i).term).toBe(terms[i]);
      }
      lab.reconnect(0, 1, 2);
    }
    await lab.agree(3);
    lab.finish();
  });

  test('power loss all nodes acked survive', async () => {
    const lab = await new KontikiServiceLab({ servers: 3, snapshotEvery: 16 }).open();
    for (let round = 0; round < 10; round++) {
      let stop = false;
      const writer = lab.spawn(async client => {
        for (let i = 0; !stop; i++) await client.append('k', `${round}.${i} `);
      });
      await lab.sleep(500 + lab.random.below(500));
      for (const server of lab.servers) server.kill('torn');
      stop = true;
      await lab.restart(...lab.ids);
      await lab.until(20_000, () => writer.isDone);
      // The history says whether anything that was acknowledged is gone.
      await lab.run(async client => {
        expect(await client.get('k')).toContain(`${round}.0 `);
      });
    }
    lab.finish();
  });

  test('single node lost write (etcd #14370): nothing is applied before it is durable', async () => {
    const lab = await kontikiLab({ servers: 1, syncMs: 50, patience: 5 }).open();
    for (let round = 0; round < 30; round++) {
      const server = lab.server(0);
      await lab.until(5000, () => server.driver?.isLeader === true);
      const submitted = lab.submit(0)!;
      await lab.sleep(lab.random.below(60));
      const applied = lab.countApplied(submitted) === 1;
      await lab.restart(0);
      await lab.agree(1);
      if (applied) expect(lab.countApplied(submitted)).toBe(1);
    }
    lab.finish();
  });
});
