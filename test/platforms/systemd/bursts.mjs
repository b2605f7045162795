// Writes bursts of large values, and prints the part of the unit's memory that the kernel can't reclaim.

import { readFileSync } from 'node:fs';
import { EtcdClient } from 'kontiki/client';

const BURSTS = 10;
const WRITES = 200;
const VALUE = new Uint8Array(400_000).fill(1);

const client = new EtcdClient({ endpoints: ['127.0.0.1:2379'], deadlineMs: 300_000 });
for (let burst = 1; burst <= BURSTS; burst++) {
  await Promise.all(Array.from({ length: WRITES }, (_, i) => client.put(`key ${i}`, VALUE)));
  const stat = readFileSync('/sys/fs/cgroup/system.slice/kontiki.service/memory.stat', 'utf8');
  const mib = Math.round(Number(/^anon (\d+)/m.exec(stat)[1]) / 2 ** 20);
  console.log(`burst ${burst}: ${mib} MiB of anonymous memory`);
}
await client.close();
