// Books five new seats a second at the origins in its arguments, and prints each seat that was acknowledged. A request is
// repeated with its key until it succeeds. Ends with its standard input.

import { setTimeout as pause } from 'node:timers/promises';

const origins = process.argv.slice(2);
process.stdin.on('end', () => process.exit()).resume();

for (let n = 0, attempt = 0; ; attempt++) {
  const seat = `s${n}`;
  const request = {
    method: 'PUT',
    body: 'Ada',
    headers: { 'idempotency-key': seat, connection: 'close' },
    signal: AbortSignal.timeout(10_000),
  };
  const origin = origins[attempt % origins.length];
  const response = await fetch(`${origin}/seats/${seat}`, request).catch(() => null);
  await response?.arrayBuffer().catch(() => {});
  if (response?.ok) {
    console.log(seat);
    n++;
  }
  await pause(200);
}
