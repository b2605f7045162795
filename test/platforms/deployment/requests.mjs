// Requests each URL in the arguments five times a second, on new connections, and prints a line of JSON for each answer.
// Exits when its input ends.

import { get } from 'node:http';
import { setTimeout as pause } from 'node:timers/promises';

const TIMEOUT_MS = 60_000;

process.stdin.on('end', () => process.exit()).resume();

const request = url =>
  new Promise(resolve => {
    get(url, { agent: false, signal: AbortSignal.timeout(TIMEOUT_MS) }, response => {
      response.resume().on('close', () => resolve(response.statusCode));
    }).on('error', error => resolve(error.code));
  });

for (const url of process.argv.slice(2)) void repeat(url);

async function repeat(url) {
  for (;;) {
    const time = Date.now();
    const status = await request(url);
    console.log(JSON.stringify({ path: new URL(url).pathname, time, status }));
    await pause(200);
  }
}
