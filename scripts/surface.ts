// `npm run generate -- surface` records the package's public API in test/compat/surface, as a difference from the last
// release. `npx tsx scripts/surface.ts COMMIT...`, with all released commits in order, also rewrites the files of the
// releases.

import { execFileSync } from 'node:child_process';
import { rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { removeDirectory, temporaryDirectory } from '../test/support/process-ports.ts';
import { type Surface, textOfChange } from './surface/surface-text.ts';
import { FOLDER, NOW, presentSurface, releases, writtenSurface } from './surface/written.ts';

const root = join(import.meta.dirname, '..');
const git = (...args: string[]) => execFileSync('git', args, { cwd: root, stdio: 'pipe' });

function write(name: string, older: Surface, newer: Surface): void {
  writeFileSync(join(FOLDER, name), textOfChange(older, newer));
  console.error(`written: test/compat/surface/${name}`);
}

async function surfaceAt(commit: string): Promise<Surface> {
  const parent = temporaryDirectory();
  const checkout = join(parent, 'checkout');
  git('worktree', 'add', '--detach', checkout, commit);
  try {
    symlinkSync(join(root, 'node_modules'), join(checkout, 'node_modules'));
    return await presentSurface(checkout);
  } finally {
    git('worktree', 'remove', '--force', checkout);
    removeDirectory(parent);
  }
}

const commits = process.argv.slice(2);
if (commits.length > 0) for (const name of releases()) rmSync(join(FOLDER, name));
for (const [i, commit] of commits.entries()) {
  write(`${i + 1}-${commit}.txt`, writtenSurface(releases()), await surfaceAt(commit));
}
write(NOW, writtenSurface(releases()), await presentSurface(root));
// What a server of a checkout has left open ends with it.
process.exit();
