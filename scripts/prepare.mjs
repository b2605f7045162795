// Builds dist/ if it is missing or older than the sources. npm runs this before it packs, and when it installs the package
// from a git URL. For a linked clone, only npm 11 and older run it.

import { ensureBuilt, ensureInstalled, hasTools, isBuilt } from './lib.mjs';

if (!isBuilt()) {
  // Tools that pnpm or yarn has installed do as well as npm's.
  if (!hasTools()) ensureInstalled();
  ensureBuilt();
}
