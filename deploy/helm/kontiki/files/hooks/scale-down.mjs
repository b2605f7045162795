// Runs `kontiki member scale-down` with the members of the revision that is being installed. Only a smaller
// StatefulSet depends on its success: any other upgrade or rollback may be the repair of a cluster that is down.

import { spawnSync } from 'node:child_process';
import { call, fail, statefulSet } from './api.mjs';

const [name, keep, restoreId = ''] = process.argv.slice(2);
const live = await call('GET', statefulSet(name));
if (live !== null) {
  // checks.yaml sees neither a rollback nor a tool that only renders the chart. A new restore has deleted `live` by now.
  const liveId = live.metadata.annotations?.['kontiki/restore-id'] ?? '';
  if (liveId !== restoreId)
    fail(
      `The cluster runs with restore.id="${liveId}". With another value, its members would return to older data.`,
    );
  const isShrinking = live.spec.replicas > keep.split(',').length;
  const args = ['member', 'scale-down', '--keep', keep, `--timeout=${isShrinking ? 60 : 15}s`];
  const { status } = spawnSync('kontiki', args, { stdio: 'inherit' });
  if (status !== 0 && isShrinking) fail('The members were not removed, so their pods stay.');
}
