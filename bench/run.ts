// `kontiki run`: whole HTTP requests to one small application, beside the same application on PostgreSQL with two standbys
// and quorum commit. Both systems keep running, and take short turns. `--large` measures databases of these sizes instead.
//
//   npm run bench -- run [--rounds 5] [--seconds 2] [--large 20,2000]

import { Agent, request as httpRequest } from 'node:http';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { Launchers, until } from '../test/library/run/launchers.ts';
import { freePorts } from '../test/support/process-ports.ts';
import { requirePostgres, startPostgres } from './peers/servers.ts';
import { requireLinux, requirePackage } from './peers/set-up.ts';
import { quorumOf } from './peers/sqlite/postgres-quorum.ts';
import { Testbed } from './peers/testbed.ts';
import { measureLarge } from './run/large.ts';
import { type Figures, pairedRounds, positive, tableOf } from './versus/table.ts';

const APP = ['--no-warnings', join(import.meta.dirname, 'peers/sqlite/http-app.mjs')];
const START = { command: [process.execPath, ...APP], ready: '/page' };
const LOADS = { 'a page of ten queries': '/page', 'an insert': '/insert' };
const CLIENTS = 64;

const { values } = parseArgs({
  options: {
    rounds: { type: 'string', default: '5' },
    seconds: { type: 'string', default: '2' },
    large: { type: 'string' },
  },
});
const turnMs = 1000 * positive('seconds', values.seconds);
const agent = new Agent({ keepAlive: true });

function request(port: number, path: string): Promise<void> {
  return new Promise((resolve, reject) => {
    const method = path === '/insert' ? 'POST' : 'GET';
    httpRequest({ host: '127.0.0.1', port, method, path, agent }, answer => {
      if (answer.statusCode === 200) answer.resume().on('end', resolve);
      else reject(new Error(`${path} answers ${answer.statusCode}`));
    })
      .on('error', reject)
      .end();
  });
}

async function rateOf(port: number, path: string, clients: number): Promise<number> {
  const from = performance.now();
  let count = 0;
  const client = async (): Promise<void> => {
    for (; performance.now() - from < turnMs; count++) await request(port, path);
  };
  await Promise.all(Array.from({ length: clients }, client));
  return (1000 * count) / (performance.now() - from);
}

async function figuresOf(ports: {
  readonly main: number;
  readonly other: number;
}): Promise<Figures> {
  const figures: Figures = {};
  const meanUs = async (port: number, path: string) => {
    return { value: 1e6 / (await rateOf(port, path, 1)), isLessBetter: true };
  };
  for (const [title, path] of Object.entries(LOADS)) {
    figures[`${title}, µs`] = await meanUs(ports.main, path);
    figures[`${title} through a standby, µs`] = await meanUs(ports.other, path);
    figures[`${title}, ${CLIENTS} clients, a second`] = {
      value: await rateOf(ports.main, path, CLIENTS),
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

  await using cluster = await Launchers.start(3, () => START);
  const active = await cluster.active();
  const leads = async () => await active.report().then(one => one?.leader === one?.self);
  await until(leads, () => cluster.logs);
  const ours = () => figuresOf({ main: active.port, other: cluster.others(active)[0].port });
  const theirs = () => figuresOf({ main: port, other: port });
  for (const warmUp of [ours, theirs]) await warmUp();
  const [rounds] = await pairedRounds(positive('rounds', values.rounds), [ours, theirs]);
  console.log(tableOf(peer, rounds!));
  agent.destroy();
}

requireLinux();
if (values.large === undefined) await compare();
else {
  console.log('| | time | memory of a launcher | WAL | stored pages |\n|---|--:|--:|--:|--:|');
  for (const size of values.large.split(',')) await measureLarge(positive('large', size), START);
}
