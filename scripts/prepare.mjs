// npm runs this before it packs, and when it installs the package from a clone or a git URL. Builds dist/ if it is
// missing or older than the sources.

import { ensureBuilt, ensureInstalled, hasTools, isBuilt } from './lib.mjs';

if (!isBuilt()) {
  // Tools that pnpm or yarn has installed do as well as npm's.
  if (!hasTools()) ensureInstalled();
  ensureBuilt();
}
