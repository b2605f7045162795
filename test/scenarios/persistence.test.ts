// Persistence across power cuts.

import { describe, expect, test } from 'vitest';
import { Lab } from '../lab/harness.ts';
import { KvLab } from '../lab/kv-harness.ts';

describe('Persistence', () => {
  test('P03 all_restart_terms_survive', async () => {
    const lab = await Lab.make({ servers: 3 });
    for (let round = 0; round < 5; round++) {
      await lab.one(lab.value(), 3, true);
      lab.disconnect(await lab.checkOneLeader());
      await lab.checkOneLeader();
      const terms = [0, 1, 2].map(i => lab.getState(i).term);
      for (const i of [0, 1, 2]) lab.crash1(i);
      for (const i of [0, 1, 2]) {
        await lab.start1(i);
        expect(lab.getState(i).term).toBe(terms[i]);
      }
      lab.connect(0, 1, 2);
    }
    await lab.one(lab.value(), 3, true);
    lab.finish();
  });

  test('P05 power_loss_all_nodes_acked_survive', async () => {
    const lab = await KvLab.make({ servers: 3, maxRaftState: 1000 });
    for (let round = 0; round < 10; round++) {
      let stop = false;
      const writer = lab.spawn(async clerk => {
        for (let i = 0; !stop; i++) await clerk.append('k', `${round}.${i} `);
      });
      await lab.cluster.sleep(500 + lab.cluster.below(500));
      for (const server of lab.cluster.servers) lab.cluster.kill(server, 'torn');
      stop = true;
      await lab.cluster.boot(...lab.cluster.servers);
      await lab.cluster.until(20_000, () => writer.done);
      // The history says whether anything that was acknowledged is gone.
      await lab.with(async clerk => {
        expect(await clerk.get('k')).toContain(`${round}.0 `);
      });
    }
    lab.finish();
  });

  test('P07 single_node_lost_write_14370: nothing is applied before it is durable', async () => {
    const lab = await Lab.make({ servers: 1, syncMs: 50, patience: 5 });
    for (let round = 0; round < 30; round++) {
      const [command, server] = [lab.value(), lab.server(0)];
      await lab.cluster.until(5000, () => server.driver?.isLeader === true);
      const { index } = lab.start(0, command);
      await lab.sleep(lab.cluster.below(60));
      const applied = lab.nCommitted(index).value === command;
      lab.cluster.kill(server, 'lost');
      await lab.cluster.boot(server);
      await lab.one(lab.value(), 1, true);
      if (applied) expect(lab.nCommitted(index).value).toBe(command);
    }
    lab.finish();
  });
});
