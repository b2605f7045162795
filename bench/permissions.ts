// What permissions cost: processor time of all members for one call, at two clusters that take turns. Linux only.
//   npm run bench -- permissions [--pairs 15] [--calls 30000] [--members 3] [--before OTHER/dist/cli/main.js]
// With --before both have permissions off, and the first one is that other build.

import { readdirSync, readFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { GrpcChannel } from '../src/etcd/grpc/client/channel.ts';
import { fromJson } from '../src/etcd/server/gateway/from-json.ts';
import { ROUTES } from '../src/etcd/server/gateway/routes.ts';
import { addUser, b64, type Door, must, signedIn } from '../test/support/json-calls.ts';
import { ProcessCluster } from '../test/support/processes.ts';

const CLIENTS = 256;
const CONNECTIONS = 8;
const KEYS = 10_000;
const RANGES = 20;
const WARM_UPS = 4;
const text = (otherwise: string) => ({ type: 'string', default: otherwise }) as const;
const { values } = parseArgs({
  options: { pairs: text('15'), calls: text('30000'), members: text('3'), before: text('') },
});
const pairs = Number(values.pairs);
const calls = Number(values.calls);
const size = Number(values.members);

interface Side {
  readonly cluster: ProcessCluster;
  readonly door: Door;
}

/** The user is not root, and has some ranges to look through. */
async function sideOf(cluster: ProcessCluster, isChecked: boolean): Promise<Side> {
  const door: Door = { way: 'gRPC', endpoint: cluster.member(await cluster.leader()).endpoint };
  if (!isChecked) return { cluster, door };
  const ranges = Array.from({ length: RANGES }, (_, i) => ({
    permType: 'READWRITE',
    key: b64(`app${i}/`),
    range_end: b64(`app${i}0`),
  }));
  await addUser(door, 'root');
  await addUser(door, 'service', ...ranges);
  await must(door, 'auth/enable');
  return { cluster, door: await signedIn(door, 'service') };
}

function usedNs({ members }: ProcessCluster): number {
  const files = members.flatMap(({ pid }) =>
    readdirSync(`/proc/${pid}/task`).map(task => `/proc/${pid}/task/${task}/schedstat`),
  );
  return files.reduce((sum, file) => sum + Number.parseInt(readFileSync(file, 'utf8'), 10), 0);
}

async function microsecondsACall(
  { cluster, door }: Side,
  path: string,
  requests: readonly Uint8Array[],
): Promise<number> {
  const channels = Array.from({ length: CONNECTIONS }, () => GrpcChannel.connect(door.endpoint));
  const before = usedNs(cluster);
  const options = { metadata: door.metadata ?? {} };
  let left = calls;
  await Promise.all(
    Array.from({ length: CLIENTS }, async (_, client) => {
      while (left-- > 0)
        await channels[client % CONNECTIONS]!.request(path, requests[left % KEYS]!, options);
    }),
  );
  for (const channel of channels) channel.close();
  return (usedNs(cluster) - before) / 1000 / calls;
}

function quantile(numbers: readonly number[], share: number): string {
  return numbers.toSorted((a, b) => a - b)[Math.floor(share * numbers.length)]!.toFixed(2);
}

function requestsFor(route: string): Uint8Array[] {
  const { request } = ROUTES.get(route)!;
  const value = b64('v'.repeat(256));
  return Array.from({ length: KEYS }, (_, i) =>
    fromJson(request, JSON.stringify({ key: b64(`app${i % RANGES}/${i}`), value })),
  );
}

async function compare(route: string, sides: readonly Side[]): Promise<string> {
  const { path } = ROUTES.get(route)!;
  const requests = requestsFor(route);
  const times: number[][] = [[], []];
  for (let pair = 0; pair < WARM_UPS + pairs; pair++)
    for (const i of pair % 2 ? [0, 1] : [1, 0])
      times[i]!.push(await microsecondsACall(sides[i]!, path, requests));
  const [first = [], second = []] = times.map(all => all.slice(WARM_UPS));
  const speeds = first.map((time, i) => time / second[i]!);
  const spread = `quartiles ${quantile(speeds, 0.25)} and ${quantile(speeds, 0.75)}`;
  return `${route}: ${quantile(first, 0.5)} µs, then ${quantile(second, 0.5)} µs; speed ${quantile(speeds, 0.5)} (${spread})`;
}

await using open = await ProcessCluster.start({
  size,
  ...(values.before && { command: [process.execPath, values.before, 'serve'] }),
});
await using other = await ProcessCluster.start({ size });
const sides = [await sideOf(open, false), await sideOf(other, !values.before)];
console.log(
  `${values.before ? 'The other build, then this one' : 'Permissions off, then on'}; medians of ${pairs} pairs`,
);
// Reads come first: after many writes members hash their stores, each cluster at another time.
for (const side of sides)
  await microsecondsACall(side, ROUTES.get('kv/put')!.path, requestsFor('kv/put'));
for (const route of ['kv/range', 'kv/put']) console.log(await compare(route, sides));
