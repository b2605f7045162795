// A node that lagged when its cluster was stopped applies the old entries as its peers did.

import { expect, test } from 'vitest';
import * as kontiki from '../../../src/library/entry/index.ts';
import * as sqlite from '../../../src/library/sqlite/index.ts';
import { LAGGING, openLagging } from '../../support/stored/lagging-data.ts';
import { Sample } from '../../support/stored/samples.ts';

test.each(LAGGING)('a lagging node of $release replays $statement as its peers did', async data => {
  using sample = new Sample(data.release, 'lagging');
  await using cluster = await openLagging({ ...kontiki, ...sqlite }, data, sample.directory);
  await Promise.all(cluster.nodes.map(node => node.ready));
  const values = await Promise.all(cluster.nodes.map(cluster.valuesOf));
  expect(values).toEqual(cluster.nodes.map(() => data.values));
});
