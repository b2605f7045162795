// The life of the seats example's StatefulSet on a real Kubernetes, by the steps of the manual and under writes.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../../../scripts/lib.mjs';
import { replaced } from '../deployment/example.ts';
import { eventually, step, TIMEOUT_SECONDS } from '../deployment/steps.ts';
import type { Lab } from '../lab/lab.ts';
import { Bookings } from './bookings.ts';
import { startBucket } from './bucket.ts';

const PODS = ['seats-0', 'seats-1', 'seats-2'];
const MANUAL = ['deploy-with-disks', 'library-backup', 'recovery']
  .map(name => readFileSync(join(root, `docs/operate/${name}.md`), 'utf8'))
  .join();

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

  /** Runs a command that has to stand in the manual, with values for its placeholders. */
  const manual = (command: string, values: Record<string, string> = {}) => {
    assert.ok(MANUAL.includes(`${command}\n`), `the manual lacks: ${command}`);
    return lab.run(['bash', '-c', command.replace(/\b[A-Z]+\b/g, word => values[word] ?? word)]);
  };
  using bucket = startBucket(lab);

  await step('one node', async () => {
    await manual(
      'kubectl create secret generic seats --from-literal=secret=$(openssl rand -hex 32)',
    );
    await manual('kubectl create secret generic seats-backups --from-env-file=bucket.env');
    await apply(1, 'seats:1');
    await manual('kubectl create configmap seats-has-data --from-literal=value=true');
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

  const rollOut = (name: string, work: () => Promise<unknown>) =>
    change(name, 3, async () => {
      const before = bookings.failures.length;
      await work();
      await rolledOut();
      assert.deepEqual(bookings.failures.slice(before), [], 'requests have failed');
    });

  await change('three nodes', 3, () => apply(3, 'seats:1'));
  await rollOut('a release with a migration', async () => {
    await apply(3, 'seats:2');
    await eventually('the column is there', async () => 'price' in (await bookings.rows())[0]!);
  });
  await change('a deleted volume', 3, async () => {
    await kubectl('delete', 'pvc', 'data-seats-0', '--wait=false');
    await kubectl('delete', 'pod', 'seats-0');
  });
  await step('a restore of the last backup but one', async () => {
    const inBackup = bookings.acknowledged.length;
    await kontiki('backup', 'now');
    await bookings.check();
    const inLastBackup = bookings.acknowledged.at(-1);
    await kontiki('backup', 'now');
    await manual('kubectl scale statefulset/seats --replicas=0');
    await manual('kubectl delete pvc -l app=seats');
    const beforeLoss = bookings.acknowledged.length;
    await manual('kubectl set env statefulset/seats KONTIKI_RESTORE_FROM=TARGET', {
      TARGET: bucket.backups().at(-2)!,
    });
    await manual('kubectl scale statefulset/seats --replicas=3');
    await isHealthy(3);
    await bookings.check([inBackup, beforeLoss]);
    assert.equal(
      await kontiki('sql', `SELECT count(*) FROM seats WHERE id = '${inLastBackup}'`),
      '0',
    );
  });
  await rollOut('a rollout without that variable', () =>
    manual('kubectl set env statefulset/seats KONTIKI_RESTORE_FROM-'),
  );
  await change('a recovery from two lost volumes', 3, async () => {
    await kubectl('delete', 'pvc', 'data-seats-0', 'data-seats-2', '--wait=false');
    await kubectl('delete', 'pod', 'seats-0', 'seats-2');
    const restartWith = async (VALUE: string) => {
      await manual('kubectl set env statefulset/seats KONTIKI_RECOVER_FROM=VALUE', { VALUE });
      await manual('kubectl delete pod -l app=seats');
    };
    await restartWith('seats-1');
    const value = await eventually('the loss is reported', async () => {
      const log = await manual('kubectl logs NAME', { NAME: 'seats-1' }).catch(() => '');
      return /KONTIKI_RECOVER_FROM=(\S+)/.exec(log)?.[1];
    });
    await kubectl('delete', 'pvc', 'data-seats-0', 'data-seats-2', '--wait=false');
    await restartWith(value);
  });
  await change('back to one node', 1, async () => {
    await kontiki('member', 'scale-down', '--keep', 'seats-0');
    await apply(1, 'seats:2');
  });
  await change('three nodes again, on their old volumes', 3, () => apply(3, 'seats:2'));
  return { acknowledged: bookings.acknowledged.length, lostAfterBackup: bookings.lost };
}

function manifestOf(example: string, count: number, image: string): string {
  const peers = PODS.map(pod => `${pod}.seats`);
  let text = readFileSync(join(example, 'statefulset.yaml'), 'utf8');
  text = replaced(text, 'replicas: 3', `replicas: ${count}`);
  text = replaced(text, peers.join(), peers.slice(0, count).join());
  return replaced(text, 'image: seats:1', `image: ${image}`);
}
