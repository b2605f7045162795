// The life of the seats example's StatefulSet on a real Kubernetes, by the steps of the manual and under writes.

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { replaced } from '../deployment/example.ts';
import { eventually, step, TIMEOUT_SECONDS } from '../deployment/steps.ts';
import type { Lab } from '../lab/lab.ts';
import { Bookings } from './bookings.ts';

const PODS = ['seats-0', 'seats-1', 'seats-2'];

export async function liveOnKubernetes(lab: Lab, example: string) {
  const kubectl = (...args: string[]) => lab.run(['kubectl', ...args]);
  const kontiki = (...args: string[]) =>
    kubectl('exec', 'seats-0', '--', 'kontiki', ...args, '--url', 'http://127.0.0.1:3001');
  const rolledOut = () =>
    kubectl('rollout', 'status', 'statefulset/seats', `--timeout=${TIMEOUT_SECONDS}s`);
  const apply = async (count: number, image: string) => {
    await lab.run(['kubectl', 'apply', '-f', '-'], manifestOf(example, count, image));
    await rolledOut();
  };
  const isHealthy = (count: number) =>
    eventually(`${count} members are healthy`, async () => {
      const status = await kontiki('status').catch(() => '');
      return (
        status.startsWith('healthy') && status.match(/\t(leader|follower)\t/g)?.length === count
      );
    });

  await step('one node', async () => {
    const secret = `--from-literal=secret=${randomBytes(32).toString('hex')}`;
    await kubectl('create', 'secret', 'generic', 'seats', secret);
    await apply(1, 'seats:1');
    await kubectl('create', 'configmap', 'seats-has-data', '--from-literal=value=true');
  });
  const ip = await kubectl('get', 'service', 'seats-http', '-o', 'jsonpath={.spec.clusterIP}');
  await lab.routeToService(ip);
  using bookings = new Bookings(lab, `http://${ip}:3000`);
  await bookings.check();
  const change = (name: string, count: number, work: () => Promise<unknown>) =>
    step(name, async () => {
      await work();
      await isHealthy(count);
      await bookings.check();
    });

  await change('three nodes', 3, () => apply(3, 'seats:1'));
  await change('a release with a migration', 3, async () => {
    await apply(3, 'seats:2');
    await eventually('the column is there', async () => 'price' in (await bookings.rows())[0]!);
  });
  await change('a deleted volume', 3, async () => {
    await kubectl('delete', 'pvc', 'data-seats-0', '--wait=false');
    await kubectl('delete', 'pod', 'seats-0');
  });
  await step('a restore after the loss of all volumes', async () => {
    const inBackup = bookings.acknowledged.length;
    await kontiki('backup', 'now');
    await bookings.check();
    await kubectl('scale', 'statefulset/seats', '--replicas=0');
    await kubectl('delete', 'pvc', ...PODS.map(pod => `data-${pod}`));
    const beforeLoss = bookings.acknowledged.length;
    await kubectl('scale', 'statefulset/seats', '--replicas=3');
    await isHealthy(3);
    await bookings.check([inBackup, beforeLoss]);
    assert.ok(bookings.lost > 0, 'the data is that of the backup');
    assert.ok(Number(await kontiki('sql', 'SELECT count(*) FROM seats')) > inBackup);
  });
  await change('back to one node', 1, async () => {
    await kontiki('member', 'scale-down', '--keep', 'seats-0');
    await apply(1, 'seats:2');
  });
  return { acknowledged: bookings.acknowledged.length, lostAfterBackup: bookings.lost };
}

function manifestOf(example: string, count: number, image: string): string {
  const peers = PODS.map(pod => `${pod}.seats`);
  let text = readFileSync(join(example, 'statefulset.yaml'), 'utf8');
  text = replaced(text, 'replicas: 3', `replicas: ${count}`);
  text = replaced(text, peers.join(), peers.slice(0, count).join());
  return replaced(text, 'image: seats:1', `image: ${image}`);
}
