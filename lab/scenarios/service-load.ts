// The scenarios that parts 3A and 3B share: clients that write as fast as they can or at random, retries, and lost entries.

import { LOSSY } from '../cluster/network.ts';
import { QUIET_MS } from '../cluster/raft-lab.ts';
import type { Client, Script, ServiceLab } from '../cluster/service-lab.ts';
import { expectShortLogs, HOSTILE_NETWORK, type ServiceScenario } from './scenario.ts';

export const SNAPSHOT_EVERY = 20;
export const HOSTILE_DISKS = { ...HOSTILE_NETWORK, syncMs: 5 };
/** A third of the usual heartbeat interval: a write must not wait for the next heartbeat. */
const WRITE_MS_MAX = 33;
/** Of all clients together, roughly. */
const OPERATIONS_PER_SECOND = 35;
const CLIENTS_AT_ONCE = 10;

type Feature = 'lossy' | 'partitions' | 'crashes' | 'snapshots' | 'shared';

/** Checks that logs are compacted if the scenario takes snapshots, and that no snapshot exists otherwise. */
export async function expectCompaction(lab: ServiceLab): Promise<void> {
  const { snapshotEvery } = lab.settings;
  if (snapshotEvery !== undefined) await expectShortLogs(lab, snapshotEvery);
  else if (lab.servers.some(server => server.snapshotBytes > 0)) lab.fail('needlessSnapshot');
}

/** Performs a random operation on one of the keys that all clients use. */
export function useSharedKey(
  lab: ServiceLab,
  client: Client,
  keys: number,
  value: string,
): Promise<unknown> {
  const key = `shared${lab.random.below(keys)}`;
  const operation = lab.random.pick(['get', 'get', 'get', 'append', 'append', 'put'] as const);
  return client[operation](key, value);
}

/** Clients read and write in three rounds. Partitions change during a round, and all servers crash at its end. */
async function underLoad(lab: ServiceLab, clients: number, has: Set<Feature>): Promise<void> {
  for (let round = 0; round < 3; round++) {
    let isOver = false;
    const tasks = Array.from({ length: clients }, (_, me) =>
      lab.spawn(async client => {
        const name = `${round}.${me}`;
        for (let n = 0; !isOver; n++) {
          const value = `${name}.${n};`;
          if (has.has('shared')) await useSharedKey(lab, client, clients, value);
          else await client[lab.random.chance(0.4) ? 'get' : 'append'](name, value);
          await client.sleep(lab.random.below((2000 * clients) / OPERATIONS_PER_SECOND));
        }
        if (has.has('shared')) await useSharedKey(lab, client, clients, `${name}.last;`);
        else await client.get(name);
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
}

/** One client writes as fast as it is answered. */
export async function writeLatency(lab: ServiceLab): Promise<void> {
  const writes = 400;
  await lab.run(async client => {
    await client.put('list', 'first;');
    const startMs = lab.nowMs;
    for (let n = 0; n < writes; n++) await client.append('list', `${n};`);
    const ms = Math.ceil((lab.nowMs - startMs) / writes);
    if (ms > WRITE_MS_MAX) lab.fail('tooSlow', { ms, limit: WRITE_MS_MAX });
    await client.get('list');
  });
  await expectCompaction(lab);
}

export function load(clients: number, ...features: Feature[]): ServiceScenario {
  const has = new Set(features);
  return {
    part: has.has('snapshots') ? '3B' : '3A',
    name: [`load-${clients}`, ...features].join('-'),
    run: lab => underLoad(lab, clients, has),
    settings: {
      servers: has.has('shared') ? 7 : 5,
      ...(has.has('lossy') ? { network: LOSSY, patience: 3 } : {}),
      ...(has.has('snapshots') ? { snapshotEvery: SNAPSHOT_EVERY } : {}),
    },
    harsh: HOSTILE_DISKS,
  };
}

/** Appends a value while the client's replies are lost, so that it retries during `meanwhile`. Then reads the key. */
export async function appendUnanswered(
  lab: ServiceLab,
  client: Client,
  value: string,
  meanwhile: () => Promise<unknown>,
): Promise<void> {
  await lab.run(() => client.get('list'), client);
  client.link.losesReplies = true;
  const task = lab.spawn(() => client.append('list', value), client);
  await lab.sleep(lab.allowed(200));
  await meanwhile();
  client.link.losesReplies = false;
  await lab.join([task]);
  await lab.run(() => client.get('list'), client);
}

/** Cuts the leader off, and lets `replace` fill the log of its successor. The old leader then accepts a request. */
export async function replaceEntry(
  lab: ServiceLab,
  client: Client,
  script: Script,
  replace: (successor: number) => Promise<unknown>,
): Promise<void> {
  const leader = await lab.leader();
  lab.isolate(leader);
  await replace(await lab.leader());
  const lastIndex = (): number => lab.server(leader).view()!.lastIndex;
  const before = lastIndex();
  client.link.near = leader;
  const task = lab.spawn(script, client);
  await lab.within(QUIET_MS, () => lastIndex() > before);
  lab.network.heal();
  await lab.join([task]);
  client.link.near = null;
  await lab.run(other => other.get('list'));
}

/** Duplicates of an append reach all servers after `count` other clients have written, and after `meanwhile`. */
export async function manyClients(
  lab: ServiceLab,
  count: number,
  meanwhile?: () => Promise<unknown>,
): Promise<void> {
  const client = lab.connect();
  await lab.run(() => client.get('list'), client);
  const deliverDuplicates = await appendEverywhere(lab, client, 'a;');
  await lab.run(other => other.get('list'));
  for (let first = 0; first < count; first += CLIENTS_AT_ONCE) {
    const write = (_: unknown, i: number) => lab.spawn(one => one.put('other', `${first + i};`));
    await lab.join(Array.from({ length: CLIENTS_AT_ONCE }, write));
  }
  await meanwhile?.();
  await lab.run(other => other.get('list'));
  deliverDuplicates();
  await lab.sleep(lab.allowed(200));
  await lab.run(other => other.get('list'));
}

/** Appends a value, and lets the client retry at all servers. Returns a function that delivers those requests again. */
export async function appendEverywhere(
  lab: ServiceLab,
  client: Client,
  value: string,
): Promise<() => void> {
  client.link.losesReplies = true;
  const deliverDuplicates = client.link.duplicate();
  const task = lab.spawn(() => client.append('list', value), client);
  await lab.sleep(2 * QUIET_MS);
  client.link.losesReplies = false;
  await lab.join([task]);
  return deliverDuplicates;
}
