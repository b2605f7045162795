// The seats example with the chart, on a real Kubernetes and under writes: the steps that shop.ts leaves out.

import assert from 'node:assert/strict';
import { eventually, step } from '../deployment/steps.ts';
import type { Lab } from '../lab/lab.ts';
import { startBucket } from './bucket.ts';
import { Release } from './release.ts';

export async function liveAsSeats(lab: Lab, project: string) {
  using bucket = startBucket(lab, project);
  using seats = new Release(lab, project, 'seats');
  const { manual } = seats;
  const install = () =>
    manual('install shop node_modules/kontiki/deploy/helm/kontiki-app -f values.yaml\n');

  await step('one pod', async () => {
    await manual('--from-env-file=bucket.env');
    seats.setValues({ replicas: 1, minReadySeconds: 0, preStopSeconds: 5 });
    await install();
    await seats.serve();
    assert.match(await seats.refusal({ import: true }), /would import nothing/);
  });
  const { bookings } = seats;
  await seats.changeUnnoticed('three pods, and a release with a migration', 3, async () => {
    await seats.upgrade({ import: false, replicas: 3 });
    await seats.upgrade({ image: 'seats:2' });
    assert.ok('price' in (await bookings.rows())[0]!);
  });
  await step('a restore of the last backup but one', async () => {
    const inBackup = bookings.acknowledged.length;
    await seats.kontiki('backup', 'now');
    await bookings.check();
    const inLastBackup = bookings.acknowledged.at(-1);
    await seats.kontiki('backup', 'now');
    const restore = (skipped: string) =>
      manual('--replicas=0', { TARGET: bucket.backups().at(-2)!, [skipped]: `# ${skipped}` });
    await restore('kubectl scale statefulset/shop --replicas=3');
    const beforeLoss = bookings.acknowledged.length;
    await seats.kubectl('scale', 'statefulset/seats', '--replicas=3');
    await seats.isHealthy(3);
    await bookings.check([inBackup, beforeLoss]);
    const count = `SELECT count(*) FROM seats WHERE id = '${inLastBackup}'`;
    assert.equal(await seats.kontiki('sql', count), '0');
  });
  await seats.changeUnnoticed('a rollout without that variable', 3, () =>
    manual('KONTIKI_RESTORE_FROM-'),
  );
  await seats.change('a recovery from two lost volumes', 3, async () => {
    const emptyOthers = async () => {
      await seats.kubectl('delete', 'pvc', 'data-seats-0', 'data-seats-2', '--wait=false');
      await seats.kubectl('delete', 'pod', 'seats-0', 'seats-2');
    };
    await emptyOthers();
    const deleteClaims = 'kubectl delete pvc';
    const recover = 'pvc data-shop-0 data-shop-2';
    await manual(recover, { VALUE: 'seats-1', [deleteClaims]: `# ${deleteClaims}` });
    const VALUE = await eventually('the loss is reported', async () => {
      const log = await manual('kubectl logs NAME', { NAME: 'seats-1' }).catch(() => '');
      return /KONTIKI_RECOVER_FROM=(\S+)/.exec(log)?.[1];
    });
    await manual(recover, { VALUE });
    const SCHEDULED = '-o=jsonpath={.status.conditions[?(@.type=="PodScheduled")].status}';
    const isScheduled = await eventually('the scheduler has seen the chosen pod', () =>
      seats.kubectl('get', 'pod', 'seats-1', SCHEDULED).then(
        status => status || null,
        () => null,
      ),
    );
    if (isScheduled === 'False') await emptyOthers();
    await seats.isHealthy(3);
    await manual('KONTIKI_RECOVER_FROM-');
  });
  await seats.change('back to one pod', 1, async () => {
    assert.match(await seats.refusal({ replicas: 1 }), /scale-down --keep seats-0 --url/);
    await manual('scale-down --keep shop-0');
    await seats.upgrade({ replicas: 1 });
  });
  await seats.changeUnnoticed('three pods again, on their old volumes', 3, () =>
    seats.upgrade({ replicas: 3 }),
  );
  await seats.change('an uninstall, and an install on the same volumes', 3, async () => {
    // The writes go to the address of the first Service.
    const ip = await seats.kubectl('get', 'service', 'seats', '-o=jsonpath={.spec.clusterIP}');
    await lab.run(['helm', 'uninstall', 'seats', '--wait']);
    await install();
    await seats.kubectl(
      'create',
      'service',
      'clusterip',
      'old',
      '--tcp=80:3000',
      `--clusterip=${ip}`,
    );
    await seats.kubectl('set', 'selector', 'service', 'old', 'kontiki/app=seats');
  });
  await step('starting over', async () => {
    await manual('helm uninstall shop');
    seats.setValues({ backup: { required: false } });
    await install();
    await seats.isHealthy(3);
    const ids = (await bookings.rows()).map(({ id }) => id);
    assert.ok(!ids.includes(bookings.acknowledged[0]), 'the old data is gone');
  });
  return { acknowledged: bookings.acknowledged.length, lostAfterBackup: bookings.lost };
}
