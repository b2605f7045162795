// `kontiki run --dir` beside another build of it: what the search for writes costs an answer.

import { Launchers, until } from '../../test/library/run/launchers.ts';
import { type Figures, less, median, pairedRounds, tableOf } from '../versus/table.ts';
import { LOADS, rateOf, request, withDir } from './requests.ts';

const CLIENTS = 64;
const OPEN_FILES = 200;
const STATIC_FILES = 2000;
const LARGE_MIB = [8, 256];
const ZEROS_MIB = 512;

/** @param cli The other build's command. */
export async function compareBuilds(cli: string, rounds: number, turnMs: number): Promise<void> {
  await using ours = await Launchers.start(3, withDir);
  await using theirs = await Launchers.start(3, member => ({ ...withDir(member), cli }));
  const ports = [await leaderPortOf(ours), await leaderPortOf(theirs)] as const;
  const compare = async (setUp: string, measure: (port: number) => Promise<Figures>) => {
    for (const port of ports) await request(port, setUp);
    const sides = [() => measure(ports[0]), () => measure(ports[1])] as const;
    for (const warmUp of sides) await warmUp();
    console.log(tableOf('the other build', (await pairedRounds(rounds, sides))[0]!));
  };
  const loads = (paths: Record<string, string>, beside: string) => async (port: number) => {
    const figures: Figures = {};
    for (const [title, path] of Object.entries(paths)) {
      const rateBy = (clients: number) => rateOf(() => request(port, path), clients, turnMs);
      figures[`${title}${beside}, µs`] = less(1e6 / (await rateBy(1)));
      figures[`${title}${beside}, ${CLIENTS} clients, a second`] = { value: await rateBy(CLIENTS) };
    }
    return figures;
  };
  await compare('/page', loads(LOADS, ''));
  await compare(`/files/open/${OPEN_FILES}`, loads(LOADS, ` with ${OPEN_FILES} open files`));
  for (const port of ports) await request(port, '/files/open/0');
  const staticFile = { [`one of ${STATIC_FILES} static files`]: '/files/static' };
  await compare(`/files/publish/${STATIC_FILES}`, loads(staticFile, ''));
  await compare('/page', port => besideStatic(port, loads(LOADS, ' beside static files')));
  for (const size of LARGE_MIB) {
    const patch = `/files/patch/${size}`;
    await compare(patch, async port => ({
      [`a change in an open file of ${size} MiB, ms a MiB`]: less(
        1000 / size / (await rateOf(() => request(port, patch), 1, turnMs)),
      ),
    }));
  }
  // A build that replicates zeros would need minutes.
  for (const route of ['allocate', 'zeros']) await measureZeros(ports[0], route, rounds);
}

async function leaderPortOf(cluster: Launchers): Promise<number> {
  const active = await cluster.active();
  const leads = () => active.report().then(report => report?.leader === report?.self);
  await until(leads, () => cluster.logs);
  return active.port;
}

/** Measures while another client reads static files without a pause. */
async function besideStatic<T>(port: number, measure: (port: number) => Promise<T>): Promise<T> {
  let isMeasuring = true;
  const readAll = async (): Promise<void> => {
    while (isMeasuring) await request(port, '/files/static');
  };
  const reading = readAll();
  try {
    return await measure(port);
  } finally {
    isMeasuring = false;
    await reading;
  }
}

async function measureZeros(port: number, route: string, rounds: number): Promise<void> {
  const times: number[] = [];
  while (times.length < rounds) {
    await request(port, `/files/${route}/0`);
    const from = performance.now();
    await request(port, `/files/${route}/${ZEROS_MIB}`);
    times.push(performance.now() - from);
  }
  console.log(
    `The answer after ${route === 'zeros' ? 'writing' : 'allocating'} ${ZEROS_MIB} MiB of zeros takes ${median(times).toFixed(0)} ms in the median, and at most ${Math.max(...times).toFixed(0)} ms.`,
  );
}
