// Part 3: a linearizable key/value service (§8), without and with snapshots. Only Kontiki runs this part.

import { DISTANT, LOSSY } from '../cluster/network.ts';
import type { KvClient } from '../kontiki/kv-client.ts';
import type { ServiceLab } from '../kontiki/service-lab.ts';
import { expectShortLogs, HOSTILE_NETWORK, type ServiceScenario, SLOW_DISKS } from './scenario.ts';

const SNAPSHOT_EVERY = 20;
const SNAPSHOT_BYTES_MAX = 600;
/** A quarter of the heartbeat interval: a write must not wait for the next heartbeat. */
const WRITE_MS_MAX = 25;
/** Of all clients together, roughly. */
const OPERATIONS_PER_SECOND = 35;

type Feature = 'lossy' | 'partitions' | 'crashes' | 'snapshots' | 'shared';

/** Checks that logs are compacted if the scenario takes snapshots, and that no snapshot exists otherwise. */
async function expectCompaction(lab: ServiceLab): Promise<void> {
  const { snapshotEvery } = lab.settings;
  if (snapshotEvery !== undefined) await expectShortLogs(lab, snapshotEvery);
  else if (lab.servers.some(server => server.snapshotBytes > 0)) lab.fail('needlessSnapshot');
}

/** Returns an operation on a key that only this client uses, so the client knows every value that it must read. */
function ownKey(lab: ServiceLab, client: KvClient, key: string): [step: Step, verify: Step] {
  let expected = '';
  const verify: Step = () => lab.expectValue(client, key, expected);
  const step: Step = async value => {
    if (lab.random.chance(0.4)) return verify(value);
    await client.append(key, value);
    expected += value;
  };
  return [step, verify];
}

type Step = (value: string) => Promise<void>;

/** Returns an operation on keys that all clients use. The linearizability checker judges the results. */
function sharedKeys(lab: ServiceLab, client: KvClient, keys: number): [step: Step, verify: Step] {
  const step: Step = async value => {
    const key = `shared${lab.random.below(keys)}`;
    const operation = lab.random.pick(['get', 'get', 'get', 'append', 'append', 'put'] as const);
    await client[operation](key, value);
  };
  return [step, step];
}

/** Clients read and write in three rounds. Partitions change during a round, and all servers crash at its end. */
async function underLoad(lab: ServiceLab, clients: number, has: Set<Feature>): Promise<void> {
  for (let round = 0; round < 3; round++) {
    let isOver = false;
    const tasks = Array.from({ length: clients }, (_, me) =>
      lab.spawn(async client => {
        const name = `${round}.${me}`;
        const [step, verify] = has.has('shared')
          ? sharedKeys(lab, client, clients)
          : ownKey(lab, client, name);
        for (let n = 0; !isOver; n++) {
          await step(`${name}.${n};`);
          await client.sleep(lab.random.below((2000 * clients) / OPERATIONS_PER_SECOND));
        }
        await verify(`${name}.last;`);
      }),
    );
    for (let phase = 0; phase < 4; phase++) {
      if (has.has('partitions'))
        lab.network.separate(...lab.ids.filter(() => lab.random.chance(0.4)));
      await lab.sleep(lab.random.between(800, 1500));
      lab.network.heal();
    }
    if (has.has('crashes')) {
      lab.crash(...lab.ids);
      await lab.sleep(600);
    }
    isOver = true;
    await lab.recover();
    await lab.join(tasks);
    await expectCompaction(lab);
  }
  lab.expectLinearizable();
}

/** One client writes as fast as it is answered. */
async function writeLatency(lab: ServiceLab): Promise<void> {
  const values = Array.from({ length: 400 }, (_, n) => `${n};`);
  await lab.run(async client => {
    await client.put('list', '');
    const startMs = lab.nowMs;
    for (const value of values) await client.append('list', value);
    const ms = Math.ceil((lab.nowMs - startMs) / values.length);
    if (ms > WRITE_MS_MAX) lab.fail('tooSlow', { ms, limit: WRITE_MS_MAX });
    await lab.expectValue(client, 'list', values.join(''));
  });
  await expectCompaction(lab);
  lab.expectLinearizable();
}

/** Clients append to one key, and retry what was lost. Each append must be there once, in its client's order. */
async function contendedKey(lab: ServiceLab): Promise<void> {
  const scripts = Array.from({ length: lab.scaled(4) }, (_, me) =>
    Array.from({ length: 12 }, (_, n) => `${me}.${n};`),
  );
  const appendAll = (values: string[]) => async (client: KvClient) => {
    for (const value of values) await client.append('list', value);
  };
  await lab.join(scripts.map(values => lab.spawn(appendAll(values))));
  // Unread appends have too many orders for the linearizability checker. The value shows their order.
  await lab.run(async client => {
    const found = (await client.get('list')).split(/(?<=;)/);
    const byClient = found.toSorted((a, b) => Number.parseInt(a, 10) - Number.parseInt(b, 10));
    lab.expectEqual('list', byClient.join(''), scripts.flat().join(''));
  });
}

/** The majority serves. The old leader's side answers nothing, and its requests complete after the partition. */
async function minorityWaits(lab: ServiceLab): Promise<void> {
  await lab.run(client => client.put('owner', 'everyone'));
  const leader = lab.servers.findIndex(server => server.isLeader);
  const [partner, majority] = lab.others(leader) as [number, number];
  lab.network.separate(leader, partner);
  await lab.run(client => client.put('owner', 'majority'), majority);
  const waiting = [
    lab.spawn(client => client.put('owner', 'minority'), leader),
    lab.spawn(async client => void (await client.get('owner')), leader),
  ];
  await lab.sleep(1500);
  await lab.run(async client => {
    await lab.expectValue(client, 'owner', 'majority');
    await client.put('owner', 'majority again');
  }, majority);
  if (waiting.some(({ isDone }) => isDone)) lab.fail('minorityAnswers');
  lab.network.heal();
  await lab.join(waiting, 4500);
  await lab.run(client => lab.expectValue(client, 'owner', 'minority'));
  lab.expectLinearizable();
}

/** A server misses writes that the others compact, and is then needed for the majority. */
async function catchUpBySnapshot(lab: ServiceLab): Promise<void> {
  const keys = Array.from({ length: 3 * SNAPSHOT_EVERY }, (_, n) => `key${n}`);
  const [behind, other] = lab.others() as [number, number];
  await lab.run(client => client.put('first', 'first'));
  lab.isolate(behind);
  await lab.run(async client => {
    for (const key of keys) await client.put(key, key);
  });
  await expectCompaction(lab);
  lab.isolate(other);
  lab.reconnect(behind);
  const writeAndRead = (key: string) => async (client: KvClient) => {
    await client.put(key, key);
    for (const old of ['first', 'second', keys[0]!, keys.at(-1)!]) {
      await lab.expectValue(client, old, old);
    }
  };
  await lab.run(writeAndRead('second'));
  if (lab.server(behind).snapshotsInstalled === 0) lab.fail('snapshotNotUsed');
  lab.network.heal();
  await lab.run(writeAndRead('third'));
  lab.expectLinearizable();
}

/** A small state has a small snapshot, however many commands led to it. */
async function smallSnapshot(lab: ServiceLab): Promise<void> {
  await lab.run(async client => {
    for (let n = 0; n < 12 * SNAPSHOT_EVERY; n++) {
      await client.put('counter', String(n));
      await lab.expectValue(client, 'counter', String(n));
    }
  });
  await expectCompaction(lab);
  const count = Math.max(...lab.servers.map(server => server.snapshotBytes));
  if (count > SNAPSHOT_BYTES_MAX)
    lab.fail('snapshotTooLarge', { count, limit: SNAPSHOT_BYTES_MAX });
  lab.expectLinearizable();
}

const part = '3';
const harsh = { ...HOSTILE_NETWORK, syncMs: 5 };
const distant = { servers: 5, network: DISTANT, syncMs: 3 };
const compacting = { servers: 3, snapshotEvery: SNAPSHOT_EVERY };

function load(clients: number, ...features: Feature[]): ServiceScenario {
  const has = new Set(features);
  return {
    part,
    name: [`load-${clients}`, ...features].join('-'),
    run: lab => underLoad(lab, clients, has),
    settings: {
      servers: has.has('shared') ? 7 : 5,
      ...(has.has('lossy') ? { network: LOSSY, patience: 3 } : {}),
      ...(has.has('snapshots') ? { snapshotEvery: SNAPSHOT_EVERY } : {}),
    },
    harsh,
  };
}

export const SERVICE: readonly ServiceScenario[] = [
  { part, name: 'write-latency', run: writeLatency, settings: { servers: 3 }, harsh: distant },
  {
    part,
    name: 'contended-key',
    run: contendedKey,
    settings: { servers: 3, network: LOSSY },
    harsh,
  },
  { part, name: 'minority-waits', run: minorityWaits, settings: { servers: 5 }, harsh: SLOW_DISKS },
  load(1),
  load(1, 'partitions'),
  load(1, 'crashes'),
  load(6),
  load(6, 'lossy'),
  load(6, 'partitions'),
  load(6, 'crashes'),
  load(6, 'lossy', 'crashes'),
  load(6, 'partitions', 'crashes'),
  load(6, 'lossy', 'partitions', 'crashes'),
  load(12, 'shared', 'lossy', 'partitions', 'crashes'),
  {
    part,
    name: 'write-latency-snapshots',
    run: writeLatency,
    settings: compacting,
    harsh: distant,
  },
  { part, name: 'catch-up-by-snapshot', run: catchUpBySnapshot, settings: compacting, harsh },
  {
    part,
    name: 'small-snapshot',
    run: smallSnapshot,
    settings: compacting,
    harsh: { ...SLOW_DISKS, servers: 5 },
  },
  load(1, 'snapshots', 'crashes'),
  load(24, 'snapshots', 'crashes'),
  load(6, 'snapshots', 'lossy'),
  load(6, 'snapshots', 'lossy', 'crashes'),
  load(6, 'snapshots', 'lossy', 'partitions', 'crashes'),
  load(12, 'snapshots', 'shared', 'lossy', 'partitions', 'crashes'),
];
