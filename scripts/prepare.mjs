// npm runs this before it packs, and when it installs the package from a clone or a git URL. Builds dist/ if it is
// missing or older than the sources.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { ensureBuilt, ensureInstalled, isBuilt, root } from './lib.mjs';

if (!isBuilt()) {
  // Tools that pnpm or yarn has installed do as well as npm's.
  if (!existsSync(join(root, 'node_modules', 'esbuild'))) ensureInstalled();
  ensureBuilt();
}
