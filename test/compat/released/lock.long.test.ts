// No two processes open one data directory, whichever release they run and whichever locks their machines have.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { build } from 'esbuild';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { removeDirectory, temporaryDirectory } from '../../support/process-ports.ts';
import { buildReleased, hasHistory, RELEASED } from '../../support/released.ts';

const HOLDER = `
  const { NodeDisk } = await import(process.argv[1]);
  const lock = await new NodeDisk(process.argv[2]).lock('lock').catch(error => error);
  setImmediate(() => console.log(lock.code ?? 'taken'));
  setInterval(() => lock, 1000);`;

describe.skipIf(!hasHistory())('the lock of a data directory', () => {
  const modules = new Map<string, string>();
  let folder: string;

  beforeAll(async () => {
    folder = temporaryDirectory();
    for (const commit of RELEASED) {
      const hasMoved = RELEASED.indexOf(commit) >= RELEASED.indexOf('de3bbbd');
      const entry = hasMoved ? 'storage/system/disk' : 'storage/node-disk';
      modules.set(commit, await buildReleased(commit, entry));
    }
    const outfile = join(import.meta.dirname, '../../../.cache/node-disk.mjs');
    const entryPoints = [
      join(import.meta.dirname, '../../../src/core/engine/storage/system/disk.ts'),
    ];
    await build({ entryPoints, outfile, bundle: true, format: 'esm', packages: 'external' });
    modules.set('today', outfile);
  });
  afterAll(() => removeDirectory(folder));

  async function lockAs(kind: string, directory: string) {
    const flags = kind.includes('LMDB') ? ['--no-addons'] : [];
    const args = ['--input-type=module', '-e', HOLDER, modules.get(kind.split(' ')[0]!)!];
    const child = spawn(process.execPath, [...flags, ...args, join(folder, directory)], {
      env: kind.includes('flock') ? { PATH: folder } : process.env,
    });
    const ended = once(child, 'close');
    const kill = async () => void (child.kill('SIGKILL') && (await ended));
    onTestFinished(kill);
    const [said] = await once(child.stdout, 'data');
    return { said: `${said}`.trim(), kill, stderr: child.stderr };
  }

  test.each([
    ['today', '18599c6'],
    ['today', '9cc92a9'],
    ['today', 'de3bbbd'],
    ['today', '2d14de7'],
    ['today', '949c39d'],
    ['today', 'be93170'],
    ['today', '30784ae'],
    ['today', 'f36a7b3'],
    ['today', '346d8cb'],
    ['today', '81c0256'],
    ['today', 'today without LMDB'],
    ['today without LMDB', '18599c6'],
    ['today without LMDB', 'today without flock'],
  ])('keeps %s and %s apart, and ends with its process', async (one, other) => {
    const first = await lockAs(one, one + other);
    expect([first.said, (await lockAs(other, one + other)).said]).toEqual(['taken', 'LOCKED']);
    await first.kill();
    expect((await lockAs(other, one + other)).said).toBe('taken');
    expect((await lockAs(one, one + other)).said).toBe('LOCKED');
  });

  test('a node without LMDB sees the lock of 9cc92a9', async () => {
    const older = await lockAs('9cc92a9', 'seen');
    expect((await lockAs('today without LMDB', 'seen')).said).toBe('LOCKED');
    await older.kill();
    expect((await lockAs('today without LMDB', 'seen')).said).toBe('taken');
  });

  test('warns where it can not hold between containers', async () => {
    const { stderr } = await lockAs('today without LMDB and flock', 'weak');
    expect(`${await once(stderr, 'data')}`).toContain('another container');
    expect((await lockAs('today without LMDB and flock', 'weak')).said).toBe('LOCKED');
  });
});
