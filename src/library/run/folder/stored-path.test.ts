import { expect, test } from 'vitest';
import { inSlices } from '../copy/steps.ts';
import { findText } from './stored-path.ts';

test.each([1, 2, 7, 100])('finds a path in chunks of %i bytes', async size => {
  const bytes = Buffer.from('root = /srv/bücher/1/uploads');
  const chunks = Array.from({ length: Math.ceil(bytes.length / size) }, (_, i) =>
    bytes.subarray(i * size, (i + 1) * size),
  );
  expect(await inSlices(findText(chunks, ['/a', '/srv/bücher/1']))).toBe('/srv/bücher/1');
  expect(await inSlices(findText(chunks, ['/a', '/srv/bücher/2']))).toBe(undefined);
});
