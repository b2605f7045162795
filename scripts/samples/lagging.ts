// Makes the samples of test/support/stored/lagging-data.ts with releases from the history:
//
//   npx tsx scripts/samples/lagging.ts

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { removeDirectory, temporaryDirectory } from '../../test/support/process-ports.ts';
import { buildReleased } from '../../test/support/released.ts';
import { pack } from '../../test/support/stored/archive.ts';
import { LAGGING, type Lagging, openLagging } from '../../test/support/stored/lagging-data.ts';
import { root } from '../lib.mjs';

/** Enough for an election, and for the cluster to reach its newest format. */
const SETTLE_MS = 4000;

async function write(sample: Lagging, directory: string): Promise<void> {
  const load = async (entry: string) => import(await buildReleased(sample.release, entry));
  const library = { ...(await load('node/index')), ...(await load('sqlite/index')) };
  await using cluster = await openLagging(library, sample, directory);
  const [first, second, third] = cluster.nodes;
  await first!.propose({ type: 'first' });
  await pause(SETTLE_MS);
  await third!.close();
  await pause(SETTLE_MS);
  await first!.propose({ type: 'last' }).catch(error => console.log(`refused: ${error.message}`));
  for (const node of [first!, second!])
    assert.deepEqual(await cluster.valuesOf(node), sample.values);
}

for (const sample of LAGGING) {
  const directory = temporaryDirectory();
  try {
    await write(sample, directory);
    pack(directory, join(root, 'test/compat/samples', sample.release, 'lagging.tar.br'));
  } finally {
    removeDirectory(directory);
  }
}
