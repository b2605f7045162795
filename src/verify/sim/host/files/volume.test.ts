// The faults of simulated volumes. test/etcd/conformance/files.test.ts covers their normal behaviour.

import { beforeEach, describe, expect, test, vi } from 'vitest';
import {
  diesDuring,
  newVolume,
  type SimulatedHost,
  SimulatedMachine,
} from '../../../../../test/support/simulated-machine.ts';
import { textOf } from '../../../../core/base/bytes.ts';
import { pause } from '../../../../core/base/clock.ts';
import { Prng } from '../../time/prng.ts';
import type { SimFiles } from './files.ts';
import type { SimVolume } from './volume.ts';

const FLUSH = { flush: true };
let machine: SimulatedMachine;
let volume: SimVolume;
let host: SimulatedHost;
let files: SimFiles;

beforeEach(() => {
  machine = new SimulatedMachine();
  volume = newVolume();
  volume.files.writeFileSync('/a', 'old');
  host = machine.start(volume);
  ({ files } = host);
});

function contentOf({ tree, files }: SimVolume): string {
  return [...tree.files()]
    .map(([path]) => `${path}=${textOf(files.readFileSync(path))}`)
    .sort()
    .join(' ');
}

/** The different contents that a power loss leaves. */
function outcomes(): string[] {
  return [...new Set(Array.from({ length: 200 }, () => contentOf(volume.clone())))].sort();
}

describe('a power loss', () => {
  test('loses, tears or keeps unsynced content', () => {
    files.writeFileSync('/a', 'new');
    expect(outcomes()).toEqual(expect.arrayContaining(['/a=old', '/a=', '/a=n', '/a=new']));
  });

  test('keeps or undoes a rename as a whole, until its directory is synced', async () => {
    files.writeFileSync('/b', 'new', FLUSH);
    files.renameSync('/b', '/a');
    expect(outcomes()).toEqual(['/a=new', '/a=old', '/a=old /b=new']);
    await files.syncDirectory('/');
    expect(outcomes()).toEqual(['/a=new']);
  });

  test('may keep a later change without an earlier one, or lose a synced directory with its name', () => {
    files.mkdirSync('/d');
    files.writeFileSync('/d/b', 'new', FLUSH);
    files.syncDirectorySync('/d');
    files.rmSync('/a');
    expect(outcomes()).toEqual(['', '/a=old', '/a=old /d/b=new', '/d/b=new']);
  });

  test('never loses a file that was only moved', () => {
    files.mkdirSync('/d/e');
    files.renameSync('/a', '/d/e/a');
    files.renameSync('/d/e/a', '/b');
    files.rmSync('/d');
    expect(outcomes()).toEqual(['/a=old', '/b=old', '/d/e/a=old']);
  });

  test('loses the content of a failed sync, even after another sync', async () => {
    const file = await files.disk('/').open('a', 'never');
    await file.write(0, Uint8Array.of(79));
    volume.failNextSync = true;
    await expect(file.sync()).rejects.toMatchObject({ code: 'IO' });
    await file.sync();
    expect([contentOf(volume), ...outcomes()]).toEqual(['/a=Old', '/a=old']);
  });
});

test.each([
  [1, '/a=old'],
  [2, '/a=old /b='],
  [3, '/a=old /b=new'],
  [4, '/a=new'],
])('after a death at operation %i, the rest of the turn changes nothing', async (n, content) => {
  const next = vi.fn();
  const died = await diesDuring(host, n, async () => {
    files.writeFileSync('/b', 'new');
    files.renameSync('/b', '/a');
    files.mkdirSync('/d');
    files.renameSync('/a', '/d/a');
    next('same turn');
    await files.rmTree('/d').finally(next);
  });
  await pause(machine.start().clock, 10);
  expect([died, contentOf(volume), next.mock.calls]).toEqual([true, content, [['same turn']]]);
});

test('a lock ends with its process', async () => {
  await files.disk('/d').lock('lock');
  const other = machine.start(volume).files.disk('/d');
  await expect(other.lock('lock')).rejects.toMatchObject({ code: 'LOCKED' });
  host.process.die();
  await expect(other.lock('lock')).resolves.toBeDefined();
});

test('a full volume takes as much as fits, and a removal makes room', async () => {
  volume.fill(4096);
  expect(() => files.writeFileSync('/b', new Uint8Array(5000))).toThrow('ENOSPC');
  expect(files.statSync('/b')?.size).toBe(4096);
  await expect(files.disk('/').makeDir('d')).rejects.toMatchObject({ code: 'FULL' });
  files.rmSync('/a');
  files.writeFileSync('/b', new Uint8Array(5000));
  expect(files.volumeOf('/').freeBytes).toBe(0);
});

test('a hanging volume holds asynchronous calls back', async () => {
  volume.isHanging = true;
  const listing = files.readdir('/');
  expect(await Promise.race([listing, pause(host.clock, 100)])).toBeUndefined();
  volume.isHanging = false;
  expect(await listing).toEqual(['a']);
});

test('a mounted volume reports removals by its own paths, and no rename leaves it', () => {
  const mounted = machine.start(newVolume(), { '/mnt/data': volume }).files;
  const removed: string[] = [];
  volume.onRemove = path => removed.push(`${path} of ${contentOf(volume)}`);
  expect(() => mounted.renameSync('/mnt/data/a', '/a')).toThrow('EXDEV');
  mounted.writeFileSync('/mnt/data/b', 'new');
  mounted.renameSync('/mnt/data/b', '/mnt/data/a');
  expect(() => mounted.rmSync('/mnt/data')).toThrow('EBUSY');
  expect(removed).toEqual(['/a of /a=old /b=new', '/a of /a=new']);
});

test('bit rot changes a file with the prefix, and no earlier clone', () => {
  const clone = volume.clone();
  expect(volume.rot(new Prng(1), '/b')).toBeNull();
  expect(volume.rot(new Prng(1), '/')).toMatch(/^\/a, byte [012]$/);
  expect(outcomes()).not.toContain('/a=old');
  expect(contentOf(clone)).toBe('/a=old');
});
