// Part 3A: a linearizable key/value service (§8). The lab checks the result of each get, so a scenario only has to
// read. Each value but '' ends with `;`, and only `equal-operations` repeats one. So a failure is traced to single writes.

import { DISTANT, LOSSY } from '../cluster/network.ts';
import { QUIET_MS } from '../cluster/raft-lab.ts';
import type { Client, Script, ServiceLab } from '../cluster/service-lab.ts';
import { type ServiceScenario, SLOW_DISKS } from './scenario.ts';
import {
  appendUnanswered,
  HOSTILE_DISKS,
  load,
  manyClients,
  useSharedKey,
  writeLatency,
} from './service-load.ts';
import { deposedLeader, equalOperations, leadsAgain } from './service-replaced.ts';
import { unusualStrings } from './service-strings.ts';

/** Each operation on new and on written keys, without faults. */
async function oneClient(lab: ServiceLab): Promise<void> {
  await lab.run(async client => {
    await client.get('a');
    for (const [i, kind] of (['put', 'append', 'put', 'append', 'append'] as const).entries()) {
      await client[kind]('a', `${i};`);
      await client.get('a');
    }
    await client.append('b', 'b;');
    for (const key of ['a', 'b', 'c']) await client.get(key);
  });
}

/** Clients use the same keys at the same time, without faults. */
async function sharedKeys(lab: ServiceLab): Promise<void> {
  const script = (me: number) => async (client: Client) => {
    for (let n = 0; n < 20; n++) await useSharedKey(lab, client, 2, `${me}.${n};`);
  };
  await lab.join([0, 1, 2, 3].map(me => lab.spawn(script(me))));
}

/** The client must find the next leader. An isolated leader still gets its requests, and cannot commit them. */
function leaderLeaves(fault: 'crash' | 'isolate'): (lab: ServiceLab) => Promise<void> {
  return async lab => {
    const client = lab.connect();
    for (let round = 0; round < 3; round++) {
      await lab.run(() => client.append('list', `${round}.before;`), client);
      lab[fault](await lab.leader());
      await lab.run(() => client.append('list', `${round}.after;`), client);
      await lab.run(other => other.get('list'));
      await lab.recover();
    }
  };
}

/** Requests take effect, but their replies are lost. The retries reach the same leader, and then the next one. */
async function lostReplies(lab: ServiceLab): Promise<void> {
  const client = lab.connect();
  await appendUnanswered(lab, client, 'a;', () => lab.sleep(QUIET_MS));
  client.link.losesReplies = true;
  const reading = lab.spawn(() => client.get('list'), client);
  await lab.sleep(QUIET_MS);
  client.link.losesReplies = false;
  await lab.join([reading]);
  await appendUnanswered(lab, client, 'b;', async () => lab.crash(await lab.leader()));
  await lab.recover();
  await appendUnanswered(lab, client, 'c;', () => lab.restart(...lab.ids));
}

/** Duplicates of requests arrive together with the originals, and then after later requests of the same client. */
async function lateDuplicates(lab: ServiceLab): Promise<void> {
  const client = lab.connect();
  const read: Script = () => client.get('list');
  await lab.run(read, client);
  const deliverNow = client.link.duplicate();
  const first = lab.spawn(() => client.append('list', 'a;'), client);
  await lab.sleep(0);
  deliverNow();
  await lab.join([first]);
  await lab.run(read, client);
  for (const kind of ['append', 'put'] as const) {
    const deliverLate = client.link.duplicate();
    await lab.run(() => client[kind]('list', `${kind}.1;`), client);
    await lab.run(() => client.append('list', `${kind}.2;`), client);
    deliverLate();
    await lab.sleep(lab.allowed(200));
    await lab.run(read, client);
  }
}

/** A leader that is cut off has an old value, and does not know that it has a successor. */
async function staleLeader(lab: ServiceLab): Promise<void> {
  const reader = lab.connect();
  await lab.run(() => reader.put('x', 'old;'), reader);
  const leader = await lab.leader();
  lab.isolate(leader);
  await lab.run(client => client.put('x', 'new;'), lab.connect(await lab.leader()));
  reader.link.near = leader;
  const reading = lab.spawn(() => reader.get('x'), reader);
  await lab.sleep(QUIET_MS);
  lab.network.heal();
  await lab.join([reading]);
}

/** Clients append to one key, and retry what was lost. Each append must be there once, in its client's order. */
async function contendedKey(lab: ServiceLab): Promise<void> {
  const tasks = Array.from({ length: lab.scaled(4) }, (_, me) =>
    lab.spawn(async client => {
      for (let n = 0; n < 12; n++) await client.append('list', `${me}.${n};`);
    }),
  );
  await lab.join(tasks);
  await lab.run(client => client.get('list'));
}

/** The majority serves. The old leader's side answers nothing, and its requests complete after the partition. */
async function minorityWaits(lab: ServiceLab): Promise<void> {
  await lab.run(client => client.put('owner', 'everyone;'));
  const leader = lab.servers.findIndex(server => server.isLeader);
  const [partner, majority] = lab.others(leader) as [number, number];
  lab.network.separate(leader, partner);
  await lab.run(client => client.put('owner', 'majority;'), lab.connect(majority));
  const waiting = [
    lab.spawn(client => client.append('owner', 'minority;'), lab.connect(leader)),
    lab.spawn(client => client.get('owner'), lab.connect(leader)),
    lab.spawn(client => client.put('other', 'minority;'), lab.connect(leader)),
  ];
  await lab.sleep(QUIET_MS);
  await lab.run(async client => {
    await client.get('owner');
    await client.append('owner', 'majority.again;');
  }, lab.connect(majority));
  if (waiting.some(({ isDone }) => isDone)) lab.fail('minorityAnswers');
  lab.network.heal();
  await lab.join(waiting, 4500);
  for (const key of ['owner', 'other']) await lab.run(client => client.get(key));
}

const part = '3A';
const settings = { servers: 3 };
const harsh = SLOW_DISKS;
const distant = { servers: 5, network: DISTANT, syncMs: 3 };

export const SERVICE: readonly ServiceScenario[] = [
  { part, name: 'one-client', run: oneClient, settings, harsh },
  { part, name: 'shared-keys', run: sharedKeys, settings, harsh },
  { part, name: 'unusual-strings', run: lab => unusualStrings(lab), settings, harsh },
  { part, name: 'write-latency', run: writeLatency, settings, harsh: distant },
  { part, name: 'leader-crashes', run: leaderLeaves('crash'), settings, harsh },
  { part, name: 'leader-cut-off', run: leaderLeaves('isolate'), settings, harsh },
  { part, name: 'lost-replies', run: lostReplies, settings, harsh },
  { part, name: 'late-duplicates', run: lateDuplicates, settings, harsh },
  { part, name: 'many-clients', run: lab => manyClients(lab, 1050), settings, harsh },
  { part, name: 'stale-leader', run: staleLeader, settings, harsh },
  { part, name: 'deposed-leader', run: deposedLeader, settings, harsh },
  { part, name: 'leads-again', run: leadsAgain, settings, harsh },
  { part, name: 'equal-operations', run: equalOperations, settings, harsh },
  {
    part,
    name: 'contended-key',
    run: contendedKey,
    settings: { ...settings, network: LOSSY, patience: 3 },
    harsh: HOSTILE_DISKS,
  },
  { part, name: 'minority-waits', run: minorityWaits, settings: { servers: 5 }, harsh },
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
];
