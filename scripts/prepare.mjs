// Builds dist/ if it is missing or older than the sources. npm runs this before it packs, and when it installs the package
// from a git URL. For a linked clone, only npm 11 and older run it.

import { answerHelp, ensureBuilt, ensureInstalled, hasTools, isBuilt } from './lib.mjs';

answerHelp('npm run prepare\nBuilds dist/ if it is missing or old. npm runs this before it packs.');
if (!isBuilt()) {
  // Tools that pnpm or yarn has installed do as well as npm's.
  if (!hasTools()) ensureInstalled();
  ensureBuilt();
}
