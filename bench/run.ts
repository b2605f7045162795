// `kontiki run`: whole HTTP requests to one small application, beside the same application on PostgreSQL with two standbys
// and quorum commit. Both systems keep running, and take short turns. `--large` measures databases of these sizes instead,
// and `--folder` a folder of that many megabytes. `--peer` compares with another build, also with open, static and large files.
// `--tcp` measures Redis behind a port of `--tcp`.
//
//   npm run bench -- run [--rounds 5] [--seconds 2] [--large 20,2000] [--folder 1000 [--files 10000]]
//                        [--peer OTHER/dist/cli/main.js] [--tcp]

import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { Launchers, until } from '../test/library/run/launchers.ts';
import { freePorts } from '../test/support/process-ports.ts';
import { requirePostgres, startPostgres } from './peers/servers.ts';
import { requireLinux, requirePackage } from './peers/set-up.ts';
import { quorumOf } from './peers/sqlite/postgres-quorum.ts';
import { Testbed } from './peers/testbed.ts';
import { compareBuilds } from './run/builds.ts';
import { measureFolder } from './run/folder.ts';
import { measureLarge } from './run/large.ts';
import { compareRedis } from './run/redis.ts';
import { APP, agent, LOADS, rateOf, request, withDir } from './run/requests.ts';
import { type Figures, pairedRounds, positive, tableOf } from './versus/table.ts';

const CLIENTS = 64;

const { values } = parseArgs({
  options: {
    rounds: { type: 'string', default: '5' },
    seconds: { type: 'string', default: '2' },
    large: { type: 'string' },
    folder: { type: 'string' },
    files: { type: 'string' },
    peer: { type: 'string' },
    tcp: { type: 'boolean' },
  },
});
const turnMs = 1000 * positive('seconds', values.seconds);

const rateAt = (port: number, path: string, clients: number): Promise<number> =>
  rateOf(() => request(port, path), clients, turnMs);

async function figuresOf(ports: {
  readonly main: number;
  readonly other: number;
}): Promise<Figures> {
  const figures: Figures = {};
  const meanUs = async (port: number, path: string) => {
    return { value: 1e6 / (await rateAt(port, path, 1)), isLessBetter: true };
  };
  for (const [title, path] of Object.entries(LOADS)) {
    figures[`${title}, µs`] = await meanUs(ports.main, path);
    figures[`${title} through a standby, µs`] = await meanUs(ports.other, path);
    figures[`${title}, ${CLIENTS} clients, a second`] = {
      value: await rateAt(ports.main, path, CLIENTS),
    };
  }
  return figures;
}

async function compare(): Promise<void> {
  const peer = requirePostgres();
  requirePackage('pg');
  await using testbed = new Testbed();
  const connection = await startPostgres(testbed);
  await quorumOf(testbed, connection, 1);
  const port = (await freePorts(1))[0]!;
  testbed.spawn(process.execPath, APP, {
    env: { PORT: `${port}`, CONNECTION: JSON.stringify(connection) },
  });
  const answers = () =>
    request(port, '/page').then(
      () => true,
      () => false,
    );
  await until(answers, () => 'the application on PostgreSQL does not answer');

  await using cluster = await Launchers.start(3, withDir);
  const active = await cluster.active();
  const leads = async () => await active.report().then(one => one?.leader === one?.self);
  await until(leads, () => cluster.logs);
  const ours = () => figuresOf({ main: active.port, other: cluster.others(active)[0].port });
  const theirs = () => figuresOf({ main: port, other: port });
  for (const warmUp of [ours, theirs]) await warmUp();
  const [rounds] = await pairedRounds(positive('rounds', values.rounds), [ours, theirs]);
  console.log(tableOf(peer, rounds!));
}

requireLinux();
if (values.tcp) await compareRedis(positive('rounds', values.rounds), turnMs);
else if (values.peer !== undefined) {
  await compareBuilds(resolve(values.peer), positive('rounds', values.rounds), turnMs);
} else if (values.folder !== undefined) {
  const megabytes = positive('folder', values.folder);
  const files = positive('files', values.files ?? `${10 * megabytes}`);
  await measureFolder({ megabytes, files, rounds: positive('rounds', values.rounds), turnMs });
} else if (values.large === undefined) await compare();
else {
  console.log('| | time | memory of a launcher | WAL | stored pages |\n|---|--:|--:|--:|--:|');
  for (const size of values.large.split(',')) await measureLarge(positive('large', size));
}
agent.destroy();
