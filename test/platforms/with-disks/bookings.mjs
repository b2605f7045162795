// Four callers book new seats at the origins in the arguments, over connections that are kept alive. Prints each seat
// that was acknowledged, and each failure. A request is repeated with its key until it succeeds. Ends with its standard input.

import { setTimeout as pause } from 'node:timers/promises';

const origins = process.argv.slice(2);
process.stdin.on('end', () => process.exit()).resume();
await Promise.all([...'abcd'].map(keepBooking));

async function keepBooking(caller) {
  for (let n = 0, attempt = 0; ; attempt++) {
    const seat = caller + n;
    const failure = await book(origins[attempt % origins.length], seat).catch(
      error => `${error.cause ?? error}`,
    );
    console.log(failure === null ? seat : `failed at ${new Date().toISOString()}: ${failure}`);
    if (failure === null) n++;
    await pause(200);
  }
}

async function book(origin, seat) {
  const response = await fetch(`${origin}/seats/${seat}`, {
    method: 'PUT',
    body: 'Ada',
    headers: { 'idempotency-key': seat },
    signal: AbortSignal.timeout(10_000),
  });
  const text = await response.text();
  return response.ok ? null : `${response.status} ${text.trim().replaceAll('\n', ' ')}`;
}
