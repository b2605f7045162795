import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { sqlite } from '../../sqlite/native.ts';
import { readPosition } from './wal-index.ts';

/** Returns SQLite's own index after each statement. */
function indexesOf(pageSize: number, ...statements: string[]): Buffer[] {
  using folder = fs.mkdtempDisposableSync(join(tmpdir(), 'kontiki-index-'));
  const path = join(folder.path, 'data.db');
  const db = new (sqlite().DatabaseSync)(path);
  using _ = { [Symbol.dispose]: () => db.close() };
  db.exec(`PRAGMA page_size = ${pageSize}; PRAGMA synchronous = OFF; PRAGMA journal_mode = WAL`);
  return statements.map(sql => {
    db.exec(sql);
    return fs.readFileSync(`${path}-shm`).subarray(0, 136);
  });
}

function positionIn(index: Buffer) {
  using folder = fs.mkdtempDisposableSync(join(tmpdir(), 'kontiki-index-'));
  const file = fs.openSync(join(folder.path, 'index'), 'w+');
  try {
    fs.writeSync(file, index);
    return readPosition(file);
  } finally {
    fs.closeSync(file);
  }
}

const STEPS = ['CREATE TABLE t (a)', 'PRAGMA wal_checkpoint', 'INSERT INTO t VALUES (1)'];

test.each([512, 65_536])("it reads SQLite's counts, with pages of %i bytes", pageSize => {
  const [created, copied, again] = indexesOf(pageSize, ...STEPS).map(positionIn);
  const counts = { frames: 2, copied: 0, attempted: 0 };
  expect(created).toMatchObject({ pageSize, pageCount: 2, isSettled: true, ...counts });
  expect(copied).toEqual({ ...created, copied: 2, attempted: 2 });
  expect([again!.frames, again!.salt === created!.salt]).toEqual([1, false]);
});

test('rule read-only-wal: of two headers it takes the first that is whole, and fails without one', () => {
  const [older, newer] = indexesOf(512, STEPS[0]!, STEPS[2]!) as [Buffer, Buffer];
  const between = Buffer.concat([older.subarray(0, 48), newer.subarray(48)]);
  expect(positionIn(between)).toMatchObject({ frames: 2, isSettled: false });
  for (const at of [0, 12, 16, 39, 40, 47]) {
    const torn = Buffer.from(between);
    torn[at]!++;
    expect(positionIn(torn)).toEqual({ ...positionIn(newer), isSettled: false });
  }
  for (const damaged of [Buffer.alloc(136), newer.subarray(0, 135)])
    expect(() => positionIn(damaged)).toThrow('is damaged');
});
