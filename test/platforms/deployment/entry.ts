// The map entry that is written at the start of a scenario and must be there at its end.

import assert from 'node:assert/strict';
import { eventually } from './steps.ts';

/** Runs a command where the service can be reached, and resolves to its output. */
export type Run = (command: readonly string[]) => Promise<string>;

export const ENTRY_PATH = '/settings/currency';
const VALUE = { code: 'EUR' };
const FETCH = `
  const response = await fetch(process.argv[1], JSON.parse(process.argv[2]));
  const text = await response.text();
  if (!response.ok) throw new Error(text);
  console.log(text);`;

function request(
  run: Run,
  origin: string,
  init: RequestInit,
  path: string = ENTRY_PATH,
): Promise<string> {
  const args = [origin + path, JSON.stringify(init)];
  const command = [process.execPath, '--input-type=module', '-e', FETCH, ...args];
  return eventually(`${origin} answers`, () => run(command));
}

export async function writeEntry(run: Run, origin: string): Promise<void> {
  const headers = { 'content-type': 'application/json' };
  await request(run, origin, { method: 'PUT', headers, body: JSON.stringify(VALUE) });
}

/** The keys that workload.txt has written. */
export async function storedWrites(run: Run, origin: string): Promise<string[]> {
  return JSON.parse(await request(run, origin, {}, '/writes'));
}

export async function checkEntry(run: Run, origin: string): Promise<void> {
  assert.deepEqual(JSON.parse(await request(run, origin, {})), { value: VALUE });
}
