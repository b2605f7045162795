import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import type { Steps } from '../copy/steps.ts';
import { hashOf } from './folder-contents.ts';
import { layoutOf } from './layout.ts';
import { findOnDisk } from './stored-path.ts';

const MIB = 1024 * 1024;
const STEPS_MAX = 100;

function folderWith(size: number, pieces: Record<number, string>) {
  const folder = fs.mkdtempDisposableSync(join(tmpdir(), 'kontiki-sparse-'));
  const file = fs.openSync(join(folder.path, 'data.mdb'), 'w');
  fs.ftruncateSync(file, size);
  for (const [at, text] of Object.entries(pieces)) fs.writeSync(file, text, Number(at));
  fs.closeSync(file);
  return folder;
}

function inFewSteps<T>(steps: Steps<T>): T {
  for (let count = 0; count < STEPS_MAX; count++) {
    const step = steps.next();
    if (step.done) return step.value;
  }
  throw new Error('it reads the holes');
}

function hashWith(size: number, pieces: Record<number, string>): string {
  using folder = folderWith(size, pieces);
  return inFewSteps(
    hashOf(
      folder.path,
      () => false,
      () => {},
    ),
  );
}

describe.runIf(process.platform === 'linux')('a sparse file of a new cluster', () => {
  test('is searched for a stored path without reading its holes', () => {
    using folder = folderWith(100_000 * MIB, { 0: 'head', [50_000 * MIB - 3]: '/srv/1/data' });
    const layout = layoutOf({ dir: folder.path, files: [], ignored: [] }, {});
    expect(inFewSteps(findOnDisk(layout, ['/srv/2/data']))).toBe(null);
    expect(inFewSteps(findOnDisk(layout, ['/srv/1/data']))).toMatchObject({ file: 'data.mdb' });
  });

  test('is hashed without reading its holes, but with the place of its data', () => {
    const hashes = [0, 1, 2, 99_999].map(mib => hashWith(100_000 * MIB, { [mib * MIB]: 'a' }));
    expect(new Set(hashes).size).toBe(4);
  });

  test('has the hash of a copy with zeros in place of its holes', () => {
    const size = 5 * MIB + 7;
    const data = { [2 * MIB]: 'a' };
    expect(hashWith(size, { 0: '\0'.repeat(size), ...data })).toBe(hashWith(size, data));
  });
});
