// A SET through --tcp, beside the same Redis with two replicas and WAIT 1. Each client has one call in flight.

import { connect } from 'node:net';
import { dirOf, Launchers, until } from '../../test/library/run/launchers.ts';
import { freePorts } from '../../test/support/process-ports.ts';
import { requireRedis, startRedis } from '../peers/servers.ts';
import { Testbed } from '../peers/testbed.ts';
import { type Figures, pairedRounds, tableOf } from '../versus/table.ts';
import { rateOf } from './requests.ts';

const HOST = '127.0.0.1';
const CLIENTS = 64;
const SETTINGS = ['appendonly yes', 'save ""'];
const VALUE = 'x'.repeat(100);

interface Target {
  readonly port: number;
  readonly password?: string;
  /** Whether each SET is followed by WAIT, in the same packet. */
  readonly waits?: true;
}

class Connection {
  readonly #socket;
  #call = { ...Promise.withResolvers<string>(), lines: 0, text: '' };

  constructor(port: number) {
    this.#socket = connect({ host: HOST, port, noDelay: true }).setEncoding('latin1');
    this.#socket.on('error', error => this.#call.reject(error));
    this.#socket.on('data', text => {
      const call = this.#call;
      call.text += text;
      if (/^-/m.test(call.text)) call.reject(new Error(call.text));
      else if (call.text.split('\n').length > call.lines) call.resolve(call.text);
    });
  }

  /** Each answer must have one line. */
  call(...commands: string[]): Promise<string> {
    this.#call = { ...Promise.withResolvers(), lines: commands.length, text: '' };
    this.#socket.write(`${commands.join('\r\n')}\r\n`);
    return this.#call.promise;
  }

  [Symbol.dispose](): void {
    this.#socket.destroy();
  }
}

async function rateAt(
  { port, password, waits }: Target,
  clients: number,
  ms: number,
): Promise<number> {
  using all = new DisposableStack();
  const idle = Array.from({ length: clients }, () => all.use(new Connection(port)));
  await Promise.all(idle.map(one => one.call(password ? `AUTH ${password}` : 'PING')));
  let count = 0;
  const set = async (): Promise<void> => {
    const connection = idle.pop()!;
    await connection.call(`SET key${count++ % 1000} ${VALUE}`, ...(waits ? ['WAIT 1 0'] : []));
    idle.push(connection);
  };
  return await rateOf(set, clients, ms);
}

async function startWithReplicas(testbed: Testbed): Promise<Target> {
  const settings = [...SETTINGS, 'appendfsync always', 'repl-diskless-sync-delay 0'];
  const { port, password } = await startRedis(testbed, settings);
  for (let i = 0; i < 2; i++)
    await startRedis(testbed, [...settings, `replicaof ${HOST} ${port}`, `masterauth ${password}`]);
  using connection = new Connection(port);
  const commands = [`AUTH ${password}`, 'SET key 1', 'WAIT 2 1000'];
  await until(
    async () => (await connection.call(...commands)).includes(':2'),
    () => 'no replicas',
  );
  return { port, password, waits: true };
}

export async function compareRedis(rounds: number, turnMs: number): Promise<void> {
  const peer = requireRedis();
  await using testbed = new Testbed();
  const primary = await startWithReplicas(testbed);
  const [own, ...ports] = await freePorts(4);
  const flags = [...SETTINGS, 'appendfsync no', `bind ${HOST}`, `port ${own}`].map(
    one => `--${one}`,
  );
  await using cluster: Launchers = await Launchers.create(3, member => ({
    dir: dirOf(member),
    file: null,
    ready: `${own}`,
    command: ['sh', '-c', `exec redis-server --dir "$DATA" ${flags.join(' ')}`],
    flags: ['--tcp', `${ports[cluster.members.indexOf(member)]}:${own}`],
  }));
  await cluster.startAll();
  const active = await cluster.active();
  const leads = () => active.report().then(one => one?.leader === one?.self);
  await until(leads, () => cluster.logs);
  const at = cluster.members.indexOf(active);
  const figuresOf = async (main: Target, other: Target): Promise<Figures> => ({
    'a SET, µs': { value: 1e6 / (await rateAt(main, 1, turnMs)), isLessBetter: true },
    'a SET through a standby, µs': {
      value: 1e6 / (await rateAt(other, 1, turnMs)),
      isLessBetter: true,
    },
    [`a SET, ${CLIENTS} clients, a second`]: { value: await rateAt(main, CLIENTS, turnMs) },
  });
  const ours = () => figuresOf({ port: ports[at]! }, { port: ports[(at + 1) % 3]! });
  const theirs = () => figuresOf(primary, primary);
  for (const warmUp of [ours, theirs]) await warmUp();
  console.log(tableOf(peer, (await pairedRounds(rounds, [ours, theirs]))[0]!));
}
