// `npm run runtime`: the self-contained build, as a folder and as an archive. deploy/runtime.Dockerfile makes its image.

import { statSync } from 'node:fs';
import { join } from 'node:path';
import { answerHelp, ensureBuilt, packageJson, refuseUnknown, root, run } from './lib.mjs';
import { machineProblem } from './package/runtime/native.mjs';

const USAGE = `npm run runtime
Builds build/kontiki, which has the command line with its own Node and libraries, and an archive of that folder.
Needs Debian or Ubuntu, with gcc and libc6-dev.`;
answerHelp(USAGE);
refuseUnknown([], USAGE);

const problem = machineProblem();
if (problem !== null) {
  console.error(problem);
  process.exit(1);
}
ensureBuilt();
// It needs esbuild, which the build has installed.
const { buildRuntime } = await import('./package/runtime/folder.mjs');
await buildRuntime(join(root, 'build/kontiki'));
const archive = `build/kontiki-${packageJson().version}-linux-${process.arch}.tar.gz`;
run('tar', ['--owner=0', '--group=0', '--sort=name', '-czf', archive, '-C', 'build', 'kontiki']);
console.error(`${archive}: ${Math.round(statSync(join(root, archive)).size / 1e6)} MB`);
