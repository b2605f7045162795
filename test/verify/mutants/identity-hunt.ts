// Lives through random days (test/support/identity-storm.ts) until one goes wrong. Bundled with a planted
// bug and run as a process of its own.

import { type Day, liveThrough } from '../../support/identity-storm.ts';

const days = Number(process.argv[2]);
for (let seed = 1; seed <= days; seed++) {
  const wrong = await liveThrough(seed, seed % 3 === 0 ? 5 : 3).then(wrongIn, String);
  if (wrong === null) continue;
  console.log(`caught by day ${seed}: ${wrong.slice(0, 200)}`);
  process.exit(0);
}
console.log('escaped');

function wrongIn({ value, acknowledged, attempted, clusters }: Day): string | null {
  if (value < acknowledged) return `${acknowledged} acknowledged, ${value} there`;
  if (value > attempted) return `${attempted} attempted, ${value} there`;
  return clusters === 1 ? null : `${clusters} clusters`;
}
