// The choice of V8's flags. `npm run proof -- node-versions` runs this file on each supported release of Node.

import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { IS_PROOF } from '../../../test/support/proof.ts';
import { tuningFor } from './gc-tuning.ts';

const UNTUNED = { flags: [], boundsYoungGeneration: false };

test('the V8 of Node 26 lets heap and buffers grow by half', () => {
  expect(tuningFor('14.6.202.34-node.59', '', 50)).toEqual({
    flags: [
      '--external-memory-accounted-in-global-limit',
      '--heap-growing-percent=50',
      '--external-memory-max-growing-factor=1.5',
    ],
    boundsYoungGeneration: true,
  });
});

test.each(['14.7.1', '14.10.1', '15.0.1', ''])(
  'the unknown V8 "%s" keeps its defaults',
  version => {
    expect(tuningFor(version, '', 50)).toEqual(UNTUNED);
  },
);

test("the user's flags stay in force", () => {
  const given = '--heap_growing_percent=10 --max-semi-space-size=64';
  expect(tuningFor('14.6.202', given, 50)).toEqual(UNTUNED);
});

test('the running V8 has every flag that is chosen for it', () => {
  const { flags, boundsYoungGeneration } = tuningFor(process.versions.v8, '', 50);
  if (IS_PROOF) expect(flags, 'a supported release of Node needs a row in FLAGS').not.toEqual([]);
  const chosen = boundsYoungGeneration ? [...flags, '--semi-space-growth-factor'] : flags;
  const options = execFileSync(process.execPath, ['--v8-options'], { encoding: 'utf8' });
  expect(chosen.filter(flag => !options.includes(`  ${flag.split('=')[0]} (`))).toEqual([]);
});
