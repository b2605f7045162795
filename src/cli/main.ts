#!/usr/bin/env node
// The `kontiki` command.

import { runCli } from './app.ts';
import { exitOnUnhandledSignals } from './terminal/process-one.ts';

/** The time after which the process exits even if a leaked handle keeps the event loop alive. */
const LINGER_MS = 1000;

// `kontiki get ... | head` closes the pipe early; that is no error.
for (const stream of [process.stdout, process.stderr]) {
  stream.on('error', (error: NodeJS.ErrnoException) => {
    if (error.code !== 'EPIPE') throw error;
    process.exit();
  });
}

exitOnUnhandledSignals(process);

const { argv, env, stdin, stdout, stderr } = process;
process.exitCode = await runCli(argv.slice(2), { stdin, process: { stdout, stderr, env } });
setTimeout(() => process.exit(), LINGER_MS).unref();
