// Faults of the example's Deployment on three nodes. Each step starts with healthy pods, and ends its fault.

import assert from 'node:assert/strict';
import { pause } from '../../support/process-wait.ts';
import type { Lab } from '../lab/lab.ts';
import type { Journal } from './journal.ts';
import type { Orders } from './orders.ts';
import { eventually } from './steps.ts';

interface Service {
  readonly lab: Lab;
  readonly orders: Orders;
  readonly journal: Journal;
}

export const NODES = ['node1', 'node2', 'node3'];
/** Longer than lostAfterMs and the lease together, so that a second cluster has the time to start. */
const FAULT_MS = 60_000;
/** A node routes all packets of its pods, also those between two of them. */
const REJECT = `table inet fault {
  chain forward {
    type filter hook forward priority -10;
    tcp dport 7000 reject with tcp reset
  }
}
`;

/** The kubelet starts the container again. */
export async function killPod(service: Service): Promise<void> {
  const { orders, journal } = service;
  const pod = await journal.leader(await orders.pods());
  const place = await orders.placeOf(pod);
  await journal.fault(() => kill(service, place));
  await eventually(
    `${pod} runs again`,
    async () => (await orders.placeOf(pod)).container !== place.container,
  );
  await journal.works(pod);
}

/** A forced deletion alone would send SIGTERM first, so the containers are also killed. */
export async function deleteAllPods(service: Service): Promise<void> {
  const { orders, journal } = service;
  const pods = await orders.pods();
  const places = await Promise.all(pods.map(pod => orders.placeOf(pod)));
  await journal.fault(() => Promise.all(places.map(place => kill(service, place))));
  await journal.fault(() => orders.deleteByForce(pods));
}

function kill({ lab }: Service, place: { node: string; container: string }): Promise<string> {
  const command = ['ctr', '-n', 'k8s.io', 'tasks', 'kill', '--signal', 'SIGKILL', place.container];
  return lab.runOnNode(place.node, command);
}

/** The leader's node loses its peers, DNS and the API server, but still reaches the store. */
export async function cutOffNode({ lab, orders, journal }: Service): Promise<void> {
  const { node } = await orders.placeOf(await journal.leader(await orders.pods()));
  await journal.fault(() => lab.run(['ip', 'link', 'set', node, 'nomaster']));
  await pause(FAULT_MS);
  await journal.works();
  await lab.run(['ip', 'link', 'set', node, 'master', 'hub']);
  await eventually(`${node} is ready`, () =>
    lab.run(['kubectl', 'wait', '--for=condition=Ready', `node/${node}`]),
  );
}

/** As under a network policy that omits the peer port: each pod takes the others for dead. */
export async function rejectPeerPort({ lab, orders, journal }: Service): Promise<void> {
  const nft = (commands: string): Promise<string[]> =>
    Promise.all(NODES.map(node => lab.runOnNode(node, ['nft', commands])));
  await journal.fault(() => nft(REJECT));
  await pause(FAULT_MS);
  const pods = await orders.pods();
  await eventually('one pod holds the lease, and the others are standbys', () => {
    assert.deepEqual(journal.states(pods).sort(), [0, 0, 1]);
    return true;
  });
  for (const pod of pods) await journal.works(pod);
  journal.judge();
  await nft('delete table inet fault');
}
