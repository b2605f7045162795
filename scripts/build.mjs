import { answerHelp, ensureInstalled, hasTools } from './lib.mjs';

answerHelp('npm run build\nBuilds dist/, and prints the size of the core as a browser bundle.');
// Tools that pnpm or yarn has installed do as well as npm's.
if (!hasTools()) ensureInstalled();
await import('./package/dist.mjs');
