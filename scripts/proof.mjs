// `npm run proof`: the checks that are too long for CI. Continues after a failure, and ends with each step's result.

import { answerHelp, ensureBuilt, ensureInstalled, refuseUnknown } from './lib.mjs';
import { proofParts } from './proof/parts.mjs';
import { runSteps } from './proof/runner.mjs';

const parts = Object.entries(proofParts(process.argv.includes('--night')));
const USAGE = `npm run proof -- [PART or STEP ...] [--night]
Runs the checks that are too long for CI: all, or the named ones.
  --night  run the steps without a natural end for hours

${parts.map(([name, steps]) => `  ${name.padEnd(14)}${Object.keys(steps).join(', ')}`).join('\n')}`;
answerHelp(USAGE);
refuseUnknown(
  ['--night', ...parts.flatMap(([name, steps]) => [name, ...Object.keys(steps)])],
  USAGE,
);

const named = process.argv.slice(2).filter(word => word !== '--night');
const isChosen = name => named.length === 0 || named.includes(name);
const chosen = parts.flatMap(([part, steps]) =>
  Object.entries(steps).filter(([name]) => isChosen(part) || isChosen(name)),
);

ensureInstalled();
ensureBuilt();
const results = await runSteps(Object.fromEntries(chosen));
for (const { name, result, seconds } of results)
  console.error(`${name.padEnd(16)}${result.padEnd(10)}${String(seconds).padStart(6)} s`);
process.exitCode = results.every(({ result }) => result === 'passed') ? 0 : 1;
