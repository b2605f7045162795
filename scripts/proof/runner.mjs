// Runs parts of the proof within their time limits, and records their results.

import { spawn } from 'node:child_process';
import { constants } from 'node:os';
import { root } from '../lib.mjs';
import { hashOfPart } from './parts.mjs';
import { oldestFirst, readRecord, recordRun } from './record.mjs';

/** The time that a stopped step gets to end its servers. */
const GRACE_MS = 15_000;
/** A part that has never passed here is expected to take this share of its limit. */
const EXPECTED_SHARE = 1 / 4;
const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'];

/**
 * With `minutes`, the oldest part runs first, however long it takes; otherwise a long part would never run. Later parts
 * run if they are expected to end in time.
 * @param {Record<string, import('./parts.mjs').Part>} parts
 * @param {{ file: string, commit: string, minutes?: number }} options `file` holds the record
 * @returns {Promise<string[]>} the names of the parts that ran
 */
export async function runParts(parts, { file, commit, minutes = Infinity }) {
  const record = readRecord(file);
  const names = Object.keys(parts);
  const end = performance.now() + minutes * 60_000;
  const ran = [];
  for (const name of minutes === Infinity ? names : oldestFirst(names, record)) {
    const expectedSeconds =
      record[name]?.lastPass?.seconds ?? parts[name].limitMinutes * 60 * EXPECTED_SHARE;
    const start = performance.now();
    if (ran.length > 0 && start + expectedSeconds * 1000 > end) continue;
    console.error(
      `── ${name}, ${new Date().toLocaleTimeString()}, about ${Math.ceil(expectedSeconds / 60)} min`,
    );
    const inputs = hashOfPart(parts[name]);
    const result = await runPart(parts[name]);
    const seconds = Math.round((performance.now() - start) / 1000);
    recordRun(file, name, { result, commit, inputs, at: new Date().toISOString(), seconds });
    ran.push(name);
  }
  return ran;
}

/** Runs all steps, whatever fails in them, until the time limit. */
async function runPart({ limitMinutes, steps }) {
  const limit = AbortSignal.timeout(Math.ceil(limitMinutes * 60_000));
  let result = 'passed';
  for (const step of steps) {
    const code = await runStep(step, limit);
    if (limit.aborted) return 'timed out';
    if (code === 0) continue;
    result = 'failed';
    console.error(`FAILED step: ${step[0]} ${step[1].join(' ')}`);
  }
  return result;
}

/** Each step has its own process group, so that its servers end with it. An interrupted step ends this process. */
async function runStep([command, args, variables], limit) {
  const env = { ...process.env, KONTIKI_PROOF: '1', KONTIKI_NO_SKIPS: '1', ...variables };
  const child = spawn(command, args, { cwd: root, stdio: ['ignore', 1, 2], env, detached: true });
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
