import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test, vi } from 'vitest';
import { checkOutsideBuild } from './build-folder.ts';

const root = mkdtempSync(join(tmpdir(), 'kontiki-folders-'));
const project = join(root, 'build/shop');
mkdirSync(project, { recursive: true });
writeFileSync(join(project, 'package.json'), '{}');
afterAll(() => rmSync(root, { recursive: true }));

test.each(['dist/data', '.next/standalone/data', 'build'])(
  '%s is refused until it has data',
  path => {
    const dataDir = join(project, path);
    const warn = vi.fn();
    expect(() => checkOutsideBuild(dataDir, warn)).toThrow('the next build may delete');
    mkdirSync(dataDir, { recursive: true });
    expect(() => checkOutsideBuild(dataDir, warn)).toThrow('the next build may delete');
    writeFileSync(join(dataDir, 'identity'), '');
    checkOutsideBuild(dataDir, warn);
    expect(warn).toHaveBeenCalledOnce();
  },
);

test('a project may itself be in a folder named build', () => {
  const warn = vi.fn();
  checkOutsideBuild(join(project, 'distance/data'), warn);
  expect(warn).not.toHaveBeenCalled();
});
