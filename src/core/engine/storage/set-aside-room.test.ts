import { expect, test } from 'vitest';
import type { Files } from '../../base/files.ts';
import { largestFileIn, measureSetAside } from './set-aside-room.ts';

/** A volume with these files and their sizes, and 77 free bytes. */
function filesOf(sizes: Record<string, number>): Files {
  const below = (dir: string) =>
    Object.keys(sizes).flatMap(path =>
      path.startsWith(`${dir}/`) ? path.slice(dir.length + 1).split('/', 1) : [],
    );
  return {
    readdirSync: (dir: string) => [...new Set(below(dir))],
    lstatSync: (path: string) => ({
      kind: path in sizes ? 'file' : 'directory',
      usedBytes: sizes[path],
    }),
    volumeOf: () => ({ freeBytes: 77 }),
  } as unknown as Files;
}

test('the room that a new replica needs is that of the smallest state that was set aside', () => {
  const files = filesOf({
    '/data/db/state': 1,
    '/data/damaged-1/db/state-1/data': 500,
    '/data/damaged-1/snapshots/a.snap': 200,
    '/data/damaged-1/log/1.wal': 9000,
    '/data/removed-2/snapshots/b.snap': 700,
  });
  expect(measureSetAside(files, '/data')).toEqual({
    folders: ['/data/damaged-1', '/data/removed-2'],
    neededBytes: 500,
    freeBytes: 77,
  });
});

test('an empty folder has the size 0', () => {
  expect(largestFileIn(filesOf({}), '/data')).toBe(0);
});
