// Stores of third parties under `kontiki run --dir`, each with the steps of docs/guide/existing-app.md. Writers keep a ledger
// of the acknowledged writes while the active node fails. Every successor must have them all, and pass the store's own check.

import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { chmodSync, mkdirSync, realpathSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { promisify } from 'node:util';
import { describe, expect, test } from 'vitest';
import { Dice } from '../../../support/dice.ts';
import { hasProgram, requirement } from '../../../support/requirements.ts';
import { INITDB, installDriver, NOBODY } from '../../instances/postgres-server.ts';
import { dirOf, Launchers, type Member, type Start, until } from '../launchers.ts';
import { PROCESS_FAULTS } from '../process-faults.ts';

interface Store {
  readonly isAvailable: boolean;
  /** `folder` is for its programs and sockets. */
  prepare(folder: string): Promise<Start> | Start;
}

const WRITERS = 6;
const WRITES_BEFORE_FAULT = 50;
const THINK_MS = 10;
const WAIT_MS = 180_000;
/** Values within a page, and over several. */
const VALUE_BYTES = [10, 300, 10_000];

const frontOf = (name: string) => [
  process.execPath,
  join(import.meta.dirname, 'front.mjs'),
  `./${name}.mjs`,
];
const after = (script: string, command: string[]) =>
  ['sh', '-ec', `${script}\nexec "$@"`, 'sh'].concat(command);

const lmdb = (options: object): Store => ({
  isAvailable: true,
  prepare: () => ({ command: frontOf('lmdb'), env: { OPTIONS: JSON.stringify(options) } }),
});

const STORES: Record<string, Store> = {
  LMDB: lmdb({}),
  'LMDB with its write map': lmdb({ useWritemap: true }),
  'LMDB with a sparse write map of 100 GiB': lmdb({ useWritemap: true, mapSize: 100 * 2 ** 30 }),
  bbolt: {
    isAvailable: hasProgram('go'),
    async prepare(folder) {
      const program = join(folder, 'front');
      const cwd = join(import.meta.dirname, 'bbolt');
      await promisify(execFile)('go', ['build', '-buildvcs=false', '-o', program], { cwd });
      return { command: [program] };
    },
  },
  PostgreSQL: {
    isAvailable:
      requirement('postgresql', INITDB !== undefined) &&
      requirement('root', process.getuid?.() === 0),
    async prepare(folder) {
      await installDriver(folder);
      chmodSync(folder, 0o777);
      // A killed server leaves its shared memory behind. That of System V ends with the launcher's namespace.
      const script = `export PGDATA="$DATA/postgres" PGHOST="$(mktemp -d -p "$DRIVER")"
        install -d -o ${NOBODY} -m 700 "$PGDATA" "$PGHOST"
        unprivileged() { setpriv --reuid ${NOBODY} --regid ${NOBODY} --clear-groups "$@"; }
        [ -f "$PGDATA/PG_VERSION" ] || unprivileged initdb -U "$PGUSER" -A trust --no-locale --data-checksums
        rm -f "$PGDATA/postmaster.pid"
        unprivileged postgres -k "$PGHOST" -c listen_addresses= -c dynamic_shared_memory_type=sysv &
        until pg_isready --quiet; do sleep 0.2; done`;
      const PATH = `${dirname(realpathSync(INITDB!))}:${process.env['PATH']}`;
      return {
        before: ['unshare', '--ipc'],
        flags: ['--ignore', 'postgres/postmaster.*'],
        command: after(script, frontOf('postgres')),
        env: { PATH, DRIVER: folder, PGUSER: 'postgres', PGDATABASE: 'postgres' },
      };
    },
  },
  Git: {
    isAvailable: hasProgram('git'),
    prepare: () => ({
      command: after(`find "$DATA" -name '*.lock' -delete -o -name gc.pid -delete`, frontOf('git')),
      env: { GIT_CONFIG_GLOBAL: '/dev/null' },
    }),
  },
};

const FAULTS = {
  ...PROCESS_FAULTS,
  /** The launcher is frozen first, so that it can't react to the application's end. */
  async 'a lost machine'(active: Member, cluster: Launchers) {
    active.process.kill('SIGSTOP');
    process.kill(-active.group, 'SIGKILL');
    await active.stop('SIGKILL');
    await cluster.active(cluster.others(active), WAIT_MS);
    active.start();
  },
};
const ORDER: readonly (keyof typeof FAULTS)[] = [
  'a lost machine',
  'a stopped launcher',
  'a killed launcher',
  'a killed application',
  'the death of all',
  'a lost machine',
];

/** Writes through all nodes until it is disposed of. */
class Ledger {
  readonly #cluster: Launchers;
  readonly #sent = new Map<string, string>();
  readonly #acknowledged: string[] = [];
  readonly #writers: Promise<void>[];
  readonly #stop = new AbortController();
  #lastFailure = '';

  constructor(cluster: Launchers) {
    this.#cluster = cluster;
    this.#writers = Array.from({ length: WRITERS }, (_, i) => this.#write(new Dice(i + 1)));
  }

  get size(): number {
    return this.#acknowledged.length;
  }

  async progress(): Promise<void> {
    const goal = this.size + WRITES_BEFORE_FAULT;
    const describe = () => `no progress: ${this.#lastFailure}\n${this.#cluster.logs}`;
    await until(() => this.size >= goal, describe, WAIT_MS);
  }

  async compareWith(member: Member) {
    const acknowledged = [...this.#acknowledged];
    const stored: Record<string, string> = await member.call('all', '', WAIT_MS);
    return {
      lost: acknowledged.filter(key => !(key in stored)),
      wrong: Object.keys(stored).filter(key => stored[key] !== this.#sent.get(key)),
    };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stop.abort();
    await Promise.all(this.#writers);
  }

  async #write(dice: Dice): Promise<void> {
    const { signal } = this.#stop;
    for (; !signal.aborted; await pause(THINK_MS)) {
      // Random keys change pages all over a tree.
      const key = randomBytes(8).toString('hex');
      const body = randomBytes(dice.pick(VALUE_BYTES) / 2).toString('hex');
      const { url } = dice.pick(this.#cluster.members);
      this.#sent.set(key, body);
      try {
        const answer = await fetch(`${url}/put/${key}`, { method: 'POST', body, signal });
        if (answer.ok) this.#acknowledged.push(key);
        const text = await answer.text();
        if (!answer.ok) this.#lastFailure = `${answer.status} ${text}`;
      } catch {
        // The write may have taken effect.
      }
    }
  }
}

/** A problem of the folder lasts only as long as its epoch, so call it before each fault. */
async function expectIntact(cluster: Launchers, ledger: Ledger, since: string): Promise<void> {
  await ledger.progress();
  await Promise.all(cluster.members.map(member => member.ready()));
  const active = await cluster.active();
  expect(await ledger.compareWith(active), `after ${since}`).toEqual({ lost: [], wrong: [] });
  await active.call('check', '', WAIT_MS);
  const verdict = async () => {
    const { health, problems = [] } = (await active.report()) ?? {};
    // The launcher can't tell a busy store from a log.
    return [health, ...problems.filter(({ name }) => name !== 'FILE_SLOWS_ANSWERS')];
  };
  await expect.poll(verdict, { timeout: 60_000, interval: 200 }).toEqual(['healthy']);
}

describe('every acknowledged write survives', { timeout: 1_800_000 }, () => {
  for (const [name, store] of Object.entries(STORES))
    test.runIf(store.isAvailable)(`in ${name}`, async ({ onTestFailed }) => {
      let start: Start;
      await using cluster = await Launchers.create(3, member => ({
        dir: dirOf(member),
        file: null,
        dataDir: null,
        ...start,
      }));
      onTestFailed(() => console.error(cluster.logs));
      const programs = join(cluster.folder, 'programs');
      mkdirSync(programs);
      // PostgreSQL runs as another user.
      chmodSync(cluster.folder, 0o755);
      start = await store.prepare(programs);
      for (const member of cluster.members) member.start();
      await using ledger = new Ledger(cluster);
      let since = 'the first start';
      for (const fault of ORDER) {
        await expectIntact(cluster, ledger, since);
        await ledger.progress();
        await FAULTS[fault](await cluster.active(), cluster);
        since = fault;
      }
      await expectIntact(cluster, ledger, since);
      console.log(`${name}: ${ledger.size} acknowledged writes through ${ORDER.length} faults`);
    });
});
