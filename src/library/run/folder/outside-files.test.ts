import * as fs from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { expect, test } from 'vitest';
import { testDirectory } from '../../../../test/support/directories.ts';
import { inSlices } from '../copy/steps.ts';
import { layoutOf } from './layout.ts';
import { findAndRemember, findOutsideFiles } from './outside-files.ts';

const MOUNTS = {
  data: 'ext4',
  config: 'xfs',
  'data/share': 'nfs4',
  'data/memory': 'tmpfs',
  hosts: 'ext4',
};

/** Writes the files, and returns those that the search finds. */
async function found(files: string[], since = 0): Promise<string[]> {
  const top = fs.realpathSync(testDirectory());
  for (const file of files) {
    fs.mkdirSync(dirname(join(top, file)), { recursive: true });
    fs.writeFileSync(join(top, file), '');
  }
  const settings = { dir: join(top, 'data/app'), files: [], ignored: [join(top, 'data/cache')] };
  const mounts = Object.entries(MOUNTS).map(([path, type]) => ({ path: join(top, path), type }));
  const own = [join(top, 'data/node')];
  const search = { layout: layoutOf(settings, {}), own, mounts, since };
  return (await inSlices(findOutsideFiles(search))).map(path => relative(top, path)).sort();
}

const onUnix = test.runIf(process.platform !== 'win32');

onUnix('rule outside-files: a file beside the folder or on another volume is found', async () => {
  const files = ['config/key', 'data/application/ü/upload'];
  expect(await found(files)).toEqual(files);
});

onUnix(
  'rule outside-files: replicated, confirmed, shared, temporary and older files pass',
  async () => {
    const inData = ['app', 'node', 'cache', 'share', 'memory'].map(name => `data/${name}/a`);
    expect(await found([...inData, 'hosts', 'code/a'])).toEqual([]);
    expect(await found(['data/old'], Date.now() + 60_000)).toEqual([]);
  },
);

onUnix('rule outside-files: a later launcher reports a file until it is gone', async () => {
  const top = fs.realpathSync(testDirectory());
  const marker = join(testDirectory(), 'marker');
  const layout = layoutOf({ dir: join(top, 'app'), files: [], ignored: [] }, {});
  const search = (since: number) =>
    inSlices(
      findAndRemember({ layout, own: [], mounts: [{ path: top, type: 'ext4' }], since }, marker),
    );
  const upload = join(top, 'upload');
  const later = Date.now() + 60_000;
  fs.writeFileSync(upload, '');
  expect(await search(later)).toEqual([]);
  expect(await search(Date.now() - 60_000)).toEqual([upload]);
  expect(await search(later)).toEqual([upload]);
  fs.rmSync(upload);
  expect([await search(later), fs.existsSync(marker)]).toEqual([[], false]);
});
