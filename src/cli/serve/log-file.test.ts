import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { testDirectory } from '../../../test/support/directories.ts';
import { LogFile, type Rotation } from './log-file.ts';

/** The content of all files in the order of their names, after four lines of which each fills a file. */
async function filesAfter(rotation: Partial<Rotation>): Promise<string[]> {
  const directory = testDirectory();
  writeFileSync(join(directory, 'a-2001-01-01T00-00-00.000.log'), 'old');
  writeFileSync(join(directory, 'b-2001-01-01T00-00-00.000.log'), 'foreign');
  const settings = {
    maxsize: 2 ** -20,
    maxage: 0,
    maxbackups: 0,
    localtime: false,
    compress: false,
    ...rotation,
  };
  const file = new LogFile(join(directory, 'a.log'), settings, error => expect.fail(error.message));
  for (const line of '1234') file.write(line);
  await file.cleanedUp;
  return readdirSync(directory)
    .sort()
    .map(name => {
      const bytes = readFileSync(join(directory, name));
      return name.endsWith('.gz') ? `packed ${gunzipSync(bytes)}` : String(bytes);
    });
}

test.each([
  [{}, ['old', '1', '2', '3', '4', 'foreign']],
  [{ maxage: 7 }, ['1', '2', '3', '4', 'foreign']],
  [{ maxbackups: 2, compress: true }, ['packed 2', 'packed 3', '4', 'foreign']],
])('a rotation with %j keeps %j', async (rotation, kept) => {
  expect(await filesAfter(rotation)).toEqual(kept);
});
