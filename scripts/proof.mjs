// `npm run proof`: the checks that are too long for CI. Continues after a failure, and ends with each step's result.

import { answerHelp, ensureBuilt, ensureInstalled, refuseUnknown } from './lib.mjs';
import { NIGHTLY_PARTS, proofParts } from './proof/parts.mjs';
import { runSteps } from './proof/runner.mjs';

const isNight = process.argv.includes('--night');
const parts = Object.entries({ ...proofParts(isNight), ...NIGHTLY_PARTS });
const optional = ['platforms', ...Object.keys(NIGHTLY_PARTS)];
const lineOf = ([name, steps]) =>
  `${optional.includes(name) ? '*' : ' '} ${name.padEnd(18)}${Object.keys(steps).join(', ')}`;
const USAGE = `npm run proof -- [PART or STEP ...] [--night]
Runs the checks that are too long for CI: the named ones, or all parts without a star.
  --night  include the parts with a star, try all installers, and run seeds and faults for hours

${parts.map(lineOf).join('\n')}`;
answerHelp(USAGE);
refuseUnknown(
  ['--night', ...parts.flatMap(([name, steps]) => [name, ...Object.keys(steps)])],
  USAGE,
);

const given = process.argv.slice(2).filter(word => word !== '--night');
const usual = parts.map(([name]) => name).filter(name => isNight || !optional.includes(name));
const named = given.length > 0 ? given : usual;
const chosen = parts.flatMap(([part, steps]) =>
  Object.entries(steps).filter(([name]) => named.includes(part) || named.includes(name)),
);

ensureInstalled();
ensureBuilt();
const results = await runSteps(Object.fromEntries(chosen));
for (const { name, result, seconds } of results)
  console.error(`${name.padEnd(16)}${result.padEnd(10)}${String(seconds).padStart(6)} s`);
process.exitCode = results.every(({ result }) => result === 'passed') ? 0 : 1;
