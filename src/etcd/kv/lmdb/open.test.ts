// A database of format 1 is converted whole.

import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, describe, expect, test, vi } from 'vitest';
import { testDirectory } from '../../../../test/support/directories.ts';
import {
  AFTER_JOURNAL,
  AT,
  contentOf,
  expectedContent,
  RECORDS,
  writeFormat1,
} from '../../../../test/support/stored/format-1.ts';
import { LmdbEnvironment } from './environment.ts';
import { openDatabase } from './open.ts';
import { systemDatabaseHost } from './system-host.ts';

let directory: string;
const quiet = () => {};

beforeEach(() => {
  directory = testDirectory();
});

describe('a database of format 1', () => {
  test('is converted whole, and its old files go when the new ones are there', async () => {
    await writeFormat1(directory, { isComplete: false });
    const told: string[] = [];
    const backend = await openDatabase(systemDatabaseHost, directory, line => told.push(line));
    expect(backend.durable).toEqual(AT);
    expect(contentOf(backend)).toEqual(expectedContent());
    expect(readdirSync(directory)).toEqual(['state-2']);
    expect(told[0]).toContain(`${RECORDS} records`);
    expect(told.at(-1)).toContain('done');
    await backend.close();
    const again = await openDatabase(systemDatabaseHost, directory, () =>
      expect.fail('it is converted once'),
    );
    expect(contentOf(again)).toEqual(expectedContent());
    await again.close();
  });

  test('stays as it is when there is no room for the new one, and is converted later', async () => {
    await writeFormat1(directory, { isComplete: false });
    const full = vi.spyOn(LmdbEnvironment.prototype, 'sync').mockRejectedValue(new Error('ENOSPC'));
    await expect(openDatabase(systemDatabaseHost, directory, quiet)).rejects.toThrow(
      /could not be written/,
    );
    expect(readdirSync(directory)).toEqual(['state-1']);
    full.mockRestore();
    const backend = await openDatabase(systemDatabaseHost, directory, quiet);
    expect(contentOf(backend)).toEqual(expectedContent());
    await backend.close();
  });

  test('has the changes of its journal when that is complete', async () => {
    await writeFormat1(directory, { isComplete: true });
    const backend = await openDatabase(systemDatabaseHost, directory, quiet);
    expect(backend.durable).toEqual(AFTER_JOURNAL);
    const expected = expectedContent();
    expected.delete('0 key 0');
    expected.set('1 key 1', 'from the journal');
    expect(contentOf(backend)).toEqual(expected);
    await backend.close();
  });
});

test('a database of a later format is refused as such, and stays as it is', async () => {
  await writeFormat1(directory, { isComplete: false }, 9);
  const file = join(directory, 'state-1', 'data.mdb');
  const before = readFileSync(file);
  await expect(openDatabase(systemDatabaseHost, directory, quiet)).rejects.toThrow(
    /by a newer Kontiki.* format 9/,
  );
  await expect(openDatabase(systemDatabaseHost, directory, quiet)).rejects.toMatchObject({
    diskProblem: 'version',
  });
  expect(readFileSync(file).equals(before)).toBe(true);
});
