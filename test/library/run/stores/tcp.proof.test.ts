// Unedited servers without HTTP under `kontiki run --tcp`, each with the command of docs/guide/existing-app.md. Writers keep a
// ledger of the acknowledged writes through kills and partitions.

import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { userInfo } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as pause } from 'node:timers/promises';
import { promisify } from 'node:util';
import { describe, expect, onTestFailed, test } from 'vitest';
import { Dice } from '../../../support/dice.ts';
import { freePorts } from '../../../support/process-ports.ts';
import { findProgram, hasProgram } from '../../../support/requirements.ts';
import { dirOf, Launchers, type Member, type Start, until } from '../launchers.ts';
import { PROCESS_FAULTS } from '../process-faults.ts';

/** A client's connection. Each call rejects unless the server has acknowledged it. */
interface Session extends Disposable {
  put(key: string): Promise<unknown>;
  keys(): Promise<string[]>;
}

interface Prepared {
  readonly command: readonly string[];
  open(port: number): Session;
}

interface Server {
  readonly isAvailable: boolean;
  readonly writers: number;
  readonly writesBeforeFault: number;
  prepare(folder: string, ownPort: number): Promise<Prepared> | Prepared;
}

const HOST = '127.0.0.1';
const WAIT_MS = 180_000;
const CALL_MS = 30_000;

async function output(program: string, args: string[], options: object = {}): Promise<string> {
  return (await promisify(execFile)(program, args, { timeout: CALL_MS, ...options })).stdout.trim();
}

function redisAt(port: number): Session {
  const socket = connect({ host: HOST, port, timeout: CALL_MS });
  const lines = createInterface({ input: socket, crlfDelay: Infinity })[Symbol.asyncIterator]();
  socket.on('error', () => {}).on('timeout', () => socket.destroy(new Error('no answer')));
  const line = async (): Promise<string> => {
    const { value } = await lines.next();
    if (value === undefined || value.startsWith('-')) throw new Error(value ?? 'closed');
    return value;
  };
  const call = (command: string): Promise<string> => {
    socket.write(`${command}\r\n`);
    return line();
  };
  return {
    put: key => call(`SET ${key} 1`),
    async keys() {
      const keys = [];
      for (let left = Number((await call('KEYS *')).slice(1)); left > 0; left--)
        keys.push(await line().then(line));
      return keys;
    },
    [Symbol.dispose]: () => socket.destroy(),
  };
}

const SERVERS: Record<string, Server> = {
  Redis: {
    isAvailable: hasProgram('redis-server'),
    writers: 6,
    writesBeforeFault: 300,
    prepare: (_, ownPort) => ({
      command: [
        ...['sh', '-c'],
        // The small limit makes it rewrite its log beside the writes.
        `exec redis-server --dir "$DATA" --bind ${HOST} --port ${ownPort} --appendonly yes --appendfsync no --save '' --auto-aof-rewrite-min-size 20kb`,
      ],
      open: redisAt,
    }),
  },
  'Git over SSH': {
    isAvailable: hasProgram('git') && hasProgram('ssh') && hasProgram('sshd'),
    writers: 2,
    writesBeforeFault: 6,
    async prepare(folder, ownPort) {
      for (const name of ['host', 'client'])
        await output('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', join(folder, name)]);
      // As root, sshd needs this empty folder, which its service would create.
      if (process.getuid?.() === 0) mkdirSync('/run/sshd', { recursive: true });
      writeFileSync(
        join(folder, 'sshd_config'),
        `ListenAddress ${HOST}:${ownPort}\nHostKey ${folder}/host\nAuthorizedKeysFile ${folder}/client.pub
        StrictModes no\nPidFile none\nPasswordAuthentication no\nLogLevel ERROR
        ForceCommand cd "$DATA" && exec git-shell -c "$SSH_ORIGINAL_COMMAND"\n`,
      );
      const env = {
        PATH: process.env['PATH'],
        GIT_CONFIG_GLOBAL: '/dev/null',
        GIT_SSH_COMMAND: `ssh -F none -i ${folder}/client -o BatchMode=yes -o IdentitiesOnly=yes -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null`,
      };
      const git = (...args: string[]) => output('git', args, { cwd: folder, env });
      await git('init', '--bare');
      const tree = await git('hash-object', '-w', '-t', 'tree', '/dev/null');
      const author = ['-c', 'user.name=Ledger', '-c', 'user.email=ledger@example.com'];
      const script = `find "$DATA" -name '*.lock' -delete
        git init --quiet --bare "$DATA/ledger.git"
        git -C "$DATA/ledger.git" fsck --no-dangling
        exec ${findProgram('sshd')} -D -e -f ${folder}/sshd_config -o "SetEnv DATA=$DATA"`;
      const open = (port: number): Session => {
        const atPort = {
          cwd: folder,
          env: { ...env, GIT_SSH_COMMAND: `${env.GIT_SSH_COMMAND} -p ${port}` },
        };
        const url = `${userInfo().username}@${HOST}:ledger.git`;
        return {
          async put(key) {
            const commit = await git(...author, 'commit-tree', tree, '-m', key);
            await output('git', ['push', url, `${commit}:refs/heads/${key}`], atPort);
          },
          keys: async () =>
            (await output('git', ['ls-remote', '--heads', url], atPort)).match(/\w+$/gm) ?? [],
          [Symbol.dispose]() {},
        };
      };
      return { command: ['sh', '-ec', script], open };
    },
  },
};

/** Writes through all nodes until it is disposed of. */
class Ledger {
  readonly acknowledged: string[] = [];
  lastFailure = '';
  readonly #writers: Promise<void>[];
  #isStopped = false;

  constructor(count: number, open: (dice: Dice) => Session) {
    this.#writers = Array.from({ length: count }, async (_, i) => {
      for (const dice = new Dice(i + 1); !this.#isStopped; await pause(50)) {
        using session = open(dice);
        await this.#write(session, dice.between(1, 20)).catch(
          error => (this.lastFailure = `${error}`),
        );
      }
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#writers);
  }

  async #write(session: Session, count: number): Promise<void> {
    for (let i = 0; i < count && !this.#isStopped; i++) {
      const key = randomBytes(8).toString('hex');
      await session.put(key);
      this.acknowledged.push(key);
    }
  }
}

const ORDER = [
  'a partition',
  'a killed launcher',
  'a stopped launcher',
  'a killed application',
  'the death of all',
  'a partition',
  'a killed launcher',
] as const;

/** Resolves to the number of acknowledged writes. */
async function keepLedger(server: Server, env: Start['env'] = {}): Promise<number> {
  const [ownPort, ...ports] = (await freePorts(4)) as [number, ...number[]];
  const portOf = (member: Member): number => ports[cluster.members.indexOf(member)]!;
  await using cluster: Launchers = await Launchers.create(3, member => ({
    dir: dirOf(member),
    file: null,
    dataDir: null,
    command,
    ready: `${ownPort}`,
    flags: ['--tcp', `${portOf(member)}:${ownPort}`],
    env: { KONTIKI_SECRET: 'a-secret-for-the-tests', ...env },
  }));
  onTestFailed(() => console.error(cluster.logs));
  const folder = join(cluster.folder, 'programs');
  mkdirSync(folder);
  const { command, open } = await server.prepare(folder, ownPort);
  await cluster.startAll();
  await using ledger = new Ledger(server.writers, dice => open(dice.pick(ports)));

  const expectIntact = async (since: string): Promise<void> => {
    const goal = ledger.acknowledged.length + server.writesBeforeFault;
    const describe = () => `no progress after ${since}: ${ledger.lastFailure}`;
    await until(() => ledger.acknowledged.length >= goal, describe, WAIT_MS);
    await Promise.all(cluster.members.map(member => member.ready()));
    const acknowledged = [...ledger.acknowledged];
    using session = open(portOf(await cluster.active()));
    const stored = new Set(await session.keys());
    expect(
      acknowledged.filter(key => !stored.has(key)),
      `lost after ${since}`,
    ).toEqual([]);
  };

  /** The node keeps its application for some seconds, and its clients keep their connections. */
  const partition = async (active: Member): Promise<void> => {
    const sessions = [open(portOf(active)), open(portOf(active))];
    for (const session of sessions) await session.keys();
    const [writer, reader] = sessions as [Session, Session];
    cluster.isolate(active);
    await pause(200);
    using late = open(portOf(active));
    const answered: string[] = [];
    let isCutOff = true;
    for (const [what, call] of Object.entries({
      write: writer.put('cut'),
      read: reader.keys(),
      'new connection': late.put('late'),
    }))
      call.then(
        () => isCutOff && answered.push(what),
        () => {},
      );
    await cluster.active(cluster.others(active), WAIT_MS);
    isCutOff = false;
    cluster.isolate(null);
    for (const session of sessions) session[Symbol.dispose]();
    expect(answered, 'answers of a deposed node').toEqual([]);
  };

  const faults = { ...PROCESS_FAULTS, 'a partition': partition };
  await expectIntact('the first start');
  for (const fault of ORDER) {
    await faults[fault](await cluster.active(), cluster);
    await expectIntact(fault);
  }
  return ledger.acknowledged.length;
}

describe('every write that a port of --tcp has acknowledged survives', {
  timeout: 1_800_000,
}, () => {
  for (const [name, server] of Object.entries(SERVERS))
    test.runIf(server.isAvailable)(`in ${name}`, async () => {
      console.log(
        `${name}: ${await keepLedger(server)} acknowledged writes through ${ORDER.length} faults`,
      );
    });

  test.runIf(SERVERS['Redis']!.isAvailable)('but not without the gate', async () => {
    const NODE_OPTIONS = `--import ${join(import.meta.dirname, '../without-gate.mjs')}`;
    await expect(keepLedger(SERVERS['Redis']!, { NODE_OPTIONS })).rejects.toThrow(
      'answers of a deposed node',
    );
  });
});
