// The logs of objectMachine() and sqliteDatabase() replay with the effects that they had in their release.

import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import * as kontiki from '../../../src/library/entry/index.ts';
import * as sqlite from '../../../src/library/sqlite/index.ts';
import { openMachines } from '../../support/stored/machine-data.ts';
import { RELEASES_WITH_MACHINES, Sample } from '../../support/stored/samples.ts';

describe.each(RELEASES_WITH_MACHINES)('the state machines of %s', release => {
  test.each(['database', 'log'])('open whole from their %s', async from => {
    using sample = new Sample(release, 'machines');
    if (from === 'log') rmSync(join(sample.directory, 'sql/db'), { recursive: true });
    await using nodes = await openMachines({ ...kontiki, ...sqlite }, sample.directory);
    const expected = JSON.parse(readFileSync(join(sample.directory, 'expected.json'), 'utf8'));
    expect(await nodes.read()).toEqual(expected);
  });
});
