import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, relative } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { inSlices } from '../copy/steps.ts';
import { isOnNetwork, mayBeCode } from '../decisions/link-targets.ts';
import { layoutOf } from './layout.ts';
import { mountsIn } from './mounts.ts';
import { type LinkSearch, OutsideLinks } from './outside-links.ts';

const FILES = [
  'code/themes/plain/style.css',
  'code/nodes/disk/old',
  'code/nodes/data/uploads/old',
  'disk/old',
  'locked/fonts/serif',
  'locked/volume/open/old',
  'lost/old',
];

/** The working directory is `code`, and --dir is `code/nodes/data`. Below `locked`, only `open` is writable. */
function machine() {
  const top = fs.realpathSync(fs.mkdtempSync(join(tmpdir(), 'kontiki-links-')));
  onTestFinished(() => fs.rmSync(top, { recursive: true }));
  for (const file of FILES) {
    fs.mkdirSync(dirname(join(top, file)), { recursive: true });
    fs.writeFileSync(join(top, file), '');
  }
  fs.mkdirSync(join(top, 'code/empty'));
  fs.symlinkSync('../disk', join(top, 'code/detour'));
  const dir = join(top, 'code/nodes/data');
  const layout = layoutOf({ dir, files: [], ignored: ['cache', join(top, 'lost')] }, {});
  const surroundings = {
    workingDirectory: join(top, 'code'),
    mounts: [{ path: join(top, 'shared'), type: 'nfs4' }],
    mayWrite: (path: string) => !path.includes('/locked') || path.includes('/open'),
  };
  const targets = async (search: Partial<LinkSearch> = {}) => {
    const links = new OutsideLinks({ layout, source: dir, surroundings, ...search });
    return (await inSlices(links.all())).map(({ target }) => relative(top, target));
  };
  return { top, dir, targets };
}

describe.runIf(process.platform !== 'win32')('rule outside-links', () => {
  test.each([
    ['another disk', '../../../disk', 'disk'],
    ['a file', 'TOP/disk/old', 'disk/old'],
    ['a folder beside --dir', '../disk', 'code/nodes/disk'],
    ['the working directory itself', '../..', 'code'],
    ['an empty folder in the code', '../../empty', 'code/empty'],
    ['another disk through the code', '../../detour', 'disk'],
    ['the parent of a linked folder', '../../detour/../disk', 'disk'],
    ['a place that the application can create', 'TOP/disk/new/bücher', 'disk/new/bücher'],
    ['a locked folder with a writable one in it', 'TOP/locked/volume', 'locked/volume'],
  ])('finds a link to %s', async (_, target, found) => {
    const { top, dir, targets } = machine();
    fs.symlinkSync(target.replace('TOP', top), join(dir, 'link'));
    expect(await targets()).toEqual([found]);
  });

  test.each([
    ['the folder', 'uploads'],
    ['the folder by its absolute path', 'TOP/code/nodes/data/missing'],
    ['itself', 'link'],
    ['the code', '../../themes/plain'],
    ['a network file system', 'TOP/shared/media'],
    ['a place that is not writable', 'TOP/locked/fonts'],
    ['a place that the application cannot create', 'TOP/locked/new'],
    ['a path of --ignore', '../../../lost/old'],
    ['a device', '/dev/null'],
    ['the output', '/dev/stdout'],
  ])('passes a link to %s', async (_, target) => {
    const { top, dir, targets } = machine();
    fs.symlinkSync(target.replace('TOP', top), join(dir, 'link'));
    expect(await targets()).toEqual([]);
  });

  test('passes a link that is ignored', async () => {
    const { top, dir, targets } = machine();
    fs.symlinkSync(join(top, 'disk'), join(dir, 'cache'));
    expect(await targets()).toEqual([]);
  });

  test('a folder in the working directory is no code once it changes while the application serves', async () => {
    const { dir, targets } = machine();
    fs.symlinkSync('../../themes', join(dir, 'link'));
    expect(await targets({ servesSince: Date.now() + 60_000 })).toEqual([]);
    expect(await targets({ servesSince: Date.now() - 60_000 })).toEqual(['code/themes']);
  });

  test("a replacement's links are followed from the path of --dir", async () => {
    const { top, targets } = machine();
    const source = join(top, 'disk');
    fs.symlinkSync('../data/old', join(source, 'inside'));
    fs.symlinkSync('../disk', join(source, 'outside'));
    expect(await targets({ source })).toEqual(['code/nodes/disk']);
  });
});

test('the innermost mount says whether a path is on the network', () => {
  const mounts = mountsIn(String.raw`20 1 8:1 / / rw shared:1 - ext4 /dev/sda1 rw
21 20 0:40 / /mnt/my\040media rw - autofs systemd-1 rw
22 21 0:41 / /mnt/my\040media rw shared:2 master:1 - nfs4 files:/media rw
23 22 0:42 / /mnt/my\040media/tmp rw - tmpfs tmpfs rw
`);
  const paths = ['/mnt', '/mnt/my media/a', '/mnt/my media2', '/mnt/my media/tmp/a'];
  expect(paths.filter(path => isOnNetwork(path, mounts))).toEqual(['/mnt/my media/a']);
});

test('the root as the working directory makes nothing code', () => {
  expect(mayBeCode('/app/themes', '/app', '/data/app')).toBe(true);
  expect(mayBeCode('/app/themes', '/', '/data/app')).toBe(false);
});
