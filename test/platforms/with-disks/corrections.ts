// The seats example with the chart, through likely mistakes: wrong keys, a deleted Secret, and a deploy while a pod is down.

import assert from 'node:assert/strict';
import { eventually, step } from '../deployment/steps.ts';
import type { Lab } from '../lab/lab.ts';
import { startBucket } from './bucket.ts';
import { ADMIN_URL, ON_ONE_MACHINE, Release, WITHOUT_WAIT } from './release.ts';

const WRONG_KEY = 'SignatureDoesNotMatch';
/** The example's second pod crashes with this command, after the third has become ready. */
const CRASHES_ON_SECOND = ['sh', '-c', '[ $HOSTNAME != seats-1 ] && exec node server.mjs'];

export async function liveWithCorrections(lab: Lab, project: string) {
  using bucket = startBucket(lab, project);
  using seats = new Release(lab, project, 'seats');
  const { manual } = seats;
  const setKey = (key: string) => {
    const patch = JSON.stringify({ stringData: { AWS_SECRET_ACCESS_KEY: key } });
    return seats.kubectl('patch', 'secret', 'seats-backups', '-p', patch);
  };
  const hasLogged = (pod: string, text: string) =>
    eventually(`${pod} logs ${text}`, async () =>
      (await seats.kubectl('logs', pod).catch(() => '')).includes(text),
    );
  const podIds = (...pods: string[]) =>
    seats.kubectl('get', 'pods', ...pods, '-o=jsonpath={..metadata.uid}');

  await step('an install with a wrong key, and its correction', async () => {
    await manual('--from-env-file=bucket.env');
    await setKey('wrong');
    seats.setValues({ minReadySeconds: 0, preStopSeconds: 5, ...ON_ONE_MACHINE });
    await manual('install shop node_modules/kontiki/deploy/helm/kontiki-app -f values.yaml\n');
    for (const pod of ['seats-0', 'seats-1', 'seats-2']) await hasLogged(pod, WRONG_KEY);
    const before = await podIds('seats-0', 'seats-2');
    await seats.upgrade({}, WITHOUT_WAIT);
    assert.equal(
      await podIds('seats-0', 'seats-2'),
      before,
      'nothing has changed, so the pods stay',
    );
    await setKey(bucket.key);
    await seats.upgrade({});
    await seats.serve();
  });
  const { bookings } = seats;
  await seats.changeUnnoticed('a deploy with a wrong key stops at its first pod', 3, async () => {
    const before = await podIds('seats-0', 'seats-1');
    await setKey('wrong');
    await seats.upgrade({ image: 'seats:2' }, WITHOUT_WAIT);
    await hasLogged('seats-2', WRONG_KEY);
    const backupNow = ['exec', 'seats-2', '--', 'kontiki', 'backup', 'now', ADMIN_URL];
    await assert.rejects(seats.kubectl(...backupNow), new RegExp(WRONG_KEY));
    await bookings.check();
    assert.equal(await podIds('seats-0', 'seats-1'), before);
    await setKey(bucket.key);
    await seats.upgrade({});
  });
  await seats.changeUnnoticed("the peers' Secret is deleted", 3, async () => {
    await seats.kubectl('delete', 'secret', 'seats-peer');
    const [, repair] = /Restore it with `(.*?)`/.exec(await seats.refusal({}))!;
    await lab.run(['bash', '-ec', repair!]);
  });
  await seats.changeUnnoticed('a deploy while the first pod is down', 3, async () => {
    await seats.kubectl('cordon', 'node1');
    await seats.kubectl('delete', 'pod', 'seats-0');
    const tolerations = [{ key: 'node.kubernetes.io/unschedulable', operator: 'Exists' }];
    const before = await podIds('seats-1', 'seats-2');
    // The hook gets the new values, so only its pod can start on the node.
    assert.match(await seats.refusal({ tolerations }), /while seats-0 is not ready/);
    assert.equal(await podIds('seats-1', 'seats-2'), before);
    seats.setValues({ tolerations: [] });
    await seats.kubectl('uncordon', 'node1');
  });
  await seats.changeUnnoticed('a release that crashes in its second pod', 3, async () => {
    const REVISION = await seats.revision();
    await seats.upgrade({ command: CRASHES_ON_SECOND }, WITHOUT_WAIT);
    const restarts = '-o=jsonpath={.status.containerStatuses[0].restartCount}';
    await eventually('seats-1 has crashed', async () => {
      return Number(await seats.kubectl('get', 'pod', 'seats-1', restarts).catch(() => 0)) > 0;
    });
    seats.setValues({ command: [] });
    await manual('helm rollback shop', { REVISION });
  });
  await step('a restore in a second release', async () => {
    await seats.kontiki('backup', 'now');
    const backups = bucket.backups();
    await manual('helm install trial', { PREFIX: 'default/seats', TARGET: backups.at(-1)! });
    const query = `SELECT count(*) FROM seats WHERE id = '${bookings.acknowledged[0]}'`;
    assert.equal(
      await seats.kubectl('exec', 'trial-0', '--', 'kontiki', 'sql', query, ADMIN_URL),
      '1',
    );
    await manual('helm uninstall trial');
    assert.deepEqual(bucket.backups(), backups);
  });
  await seats.change('all pods stop, and an upgrade starts them', 3, async () => {
    await seats.kubectl('scale', 'statefulset/seats', '--replicas=0');
    await seats.upgrade({});
  });
  await seats.change('one pod', 1, async () => {
    await manual('scale-down --keep shop-0');
    await seats.upgrade({ replicas: 1 });
  });
  await seats.changeUnnoticed('a second growth to three', 3, () => seats.upgrade({ replicas: 3 }));
  return { acknowledged: bookings.acknowledged.length };
}
