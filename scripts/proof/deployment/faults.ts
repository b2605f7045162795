// Faults of the example's Deployment on three nodes. Each step starts with three healthy pods, and ends its fault.

import assert from 'node:assert/strict';
import { pause } from '../../../test/support/process-wait.ts';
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

/** `kubectl delete --force` would send SIGTERM first. The kubelet starts the container again. */
export async function killPod({ lab, orders, journal }: Service): Promise<void> {
  const pod = await journal.leader(await orders.pods());
  const { node, container } = await orders.placeOf(pod);
  const kill = ['ctr', '-n', 'k8s.io', 'tasks', 'kill', '--signal', 'SIGKILL', container];
  await journal.fault('crash', () => lab.runOnNode(node, kill));
  await eventually(
    `${pod} runs again`,
    async () => (await orders.placeOf(pod)).container !== container,
  );
  await journal.works(pod);
}

/** The leader's node loses its peers, DNS and the API server, but still reaches the store. */
export async function cutOffNode({ lab, orders, journal }: Service): Promise<void> {
  const { node } = await orders.placeOf(await journal.leader(await orders.pods()));
  await journal.fault('crash', () => lab.run(['ip', 'link', 'set', node, 'nomaster']));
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
  await journal.fault('takeover', () => nft(REJECT));
  await pause(FAULT_MS);
  await journal.works();
  journal.judge();
  await eventually('one pod works alone, and the others report a problem', async () => {
    const states = journal.states(await orders.pods());
    assert.deepEqual(
      states.filter(state => typeof state !== 'string'),
      [1],
    );
    return true;
  });
  await nft('delete table inet fault');
}
