// Runs steps of the proof within their time limits.

import { spawn } from 'node:child_process';
import { constants } from 'node:os';
import { root } from '../lib.mjs';

/** The time that a stopped command gets to end its servers. */
const GRACE_MS = 15_000;
const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'];

/**
 * @param {Record<string, import('./parts.mjs').Step>} steps
 * @returns {Promise<{ name: string, result: string, seconds: number }[]>}
 */
export async function runSteps(steps) {
  const results = [];
  for (const [name, step] of Object.entries(steps)) {
    console.error(
      `── ${name}, ${new Date().toLocaleTimeString()}, at most ${step.limitMinutes} min`,
    );
    const start = performance.now();
    const result = await runStep(step);
    results.push({ name, result, seconds: Math.round((performance.now() - start) / 1000) });
  }
  return results;
}

/** Runs all commands, whatever fails in them, until the time limit. */
async function runStep({ limitMinutes, commands }) {
  const limit = AbortSignal.timeout(Math.ceil(limitMinutes * 60_000));
  let result = 'passed';
  for (const command of commands) {
    const code = await runCommand(command, limit);
    if (limit.aborted) return 'timed out';
    if (code === 0) continue;
    result = 'failed';
    console.error(`FAILED command: ${command[0]} ${command[1].join(' ')}`);
  }
  return result;
}

/** Each command has its own process group, so that its servers end with it. An interruption ends this process. */
async function runCommand([program, args, variables], limit) {
  const env = { ...process.env, KONTIKI_PROOF: '1', KONTIKI_NO_SKIPS: '1', ...variables };
  const child = spawn(program, args, { cwd: root, stdio: ['ignore', 1, 2], env, detached: true });
  child.once('error', error => console.error(error.message));
  let interruption;
  const stop = () =>
    signalGroup(child, 'SIGTERM') && setTimeout(() => child.kill('SIGKILL'), GRACE_MS).unref();
  const interrupt = signal => {
    interruption = signal;
    stop();
  };
  limit.addEventListener('abort', stop);
  for (const signal of SIGNALS) process.on(signal, interrupt);
  const code = await new Promise(resolve => child.once('close', resolve));
  await endGroup(child);
  limit.removeEventListener('abort', stop);
  for (const signal of SIGNALS) process.off(signal, interrupt);
  if (interruption !== undefined) process.exit(128 + constants.signals[interruption]);
  return code;
}

async function endGroup(child) {
  const end = performance.now() + GRACE_MS;
  signalGroup(child, 'SIGTERM');
  while (signalGroup(child, 0) && performance.now() < end)
    await new Promise(resolve => setTimeout(resolve, 50));
  signalGroup(child, 'SIGKILL');
}

/** @returns {boolean} whether the group still has a process */
function signalGroup({ pid }, signal) {
  try {
    return process.kill(-pid, signal);
  } catch {
    return false;
  }
}
