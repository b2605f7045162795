#!/usr/bin/env node
// The `kontiki` command.

import { withHiddenVariables } from '../core/base/hidden-variables.ts';
import { nodeVersionProblem } from '../core/base/system-node-version.ts';
import { exitOnUnhandledSignals } from './terminal/process-one.ts';

/** The time after which the process exits even if a leaked handle keeps the event loop alive. */
const LINGER_MS = 1000;

const problem = nodeVersionProblem();
if (problem !== undefined) {
  console.error(`✗ ${problem}`);
  if (process.argv[2] === 'run')
    console.error('The application can keep its own Node: give the path of that one after `--`.');
  process.exit(1);
}

// `kontiki get ... | head` closes the pipe early; that is no error.
for (const stream of [process.stdout, process.stderr]) {
  stream.on('error', (error: NodeJS.ErrnoException) => {
    if (error.code !== 'EPIPE') throw error;
    process.exit();
  });
}

exitOnUnhandledSignals(process);

// An older Node could not parse these modules, and would fail before the check above.
const { runCli } = await import('./app.ts');
const { argv, stdin, stdout, stderr } = process;
const env = withHiddenVariables(process.env);
process.exitCode = await runCli(argv.slice(2), { stdin, process: { stdout, stderr, env } });
setTimeout(() => process.exit(), LINGER_MS).unref();
