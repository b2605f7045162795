// Clients add to counters and read them through all nodes of `kontiki run`, while real processes fail. Their histories must
// be linearizable. The counters are rows, a file and uploads, and the folder may have no other name. A start script changes its
// modes and owners. CI has each fault once, and the proof several times, with a
// real full disk, and also for a single file.

import { execFileSync } from 'node:child_process';
import { mkdirSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate as nextTurn, setTimeout as pause } from 'node:timers/promises';
import { describe, expect, onTestFinished, test } from 'vitest';
import type { Operation } from '../../../src/verify/check/history.ts';
import {
  type CounterInput,
  type CounterOutput,
  checkLinearizable,
  counterModel,
} from '../../../src/verify/check/index.ts';
import { Dice } from '../../support/dice.ts';
import { IS_PROOF } from '../../support/proof.ts';
import { Launchers, type Member, type Start, until } from './launchers.ts';
import { PROCESS_FAULTS, restart } from './process-faults.ts';

type Input = CounterInput & { readonly name: string };
type Fault = (
  active: Member,
  cluster: Launchers,
  clients: { isPaused: boolean },
) => Promise<unknown>;

const NAMES = { file: ['a', 'b', 'c', 'd'], folder: ['a', 'b', 'renamed', 'uploads'] };
/** A write reaches the backup within about three seconds. */
const BACKUP_MS = 4000;
const CALL_MS = 3000;
/** The pause of a client after an answer. */
const THINK_MS = IS_PROOF ? 15 : 40;
const GOOD: Start = { flags: ['--release', 'good'] };

const OWNER = process.getuid?.() === 0 ? 1 : process.getuid?.();
const START_SCRIPT = `mkdir -p app; chmod -R u+w,g+w app; chown -R ${OWNER} app; mkdir -p app/made; exec "$@"`;
/** The application lists its folder between two requests. */
const LIST = `return [db.prepare("SELECT value FROM counters WHERE name = 'uploads'").get()?.value ?? 0,
  fs.readdirSync(process.env.DATA, { recursive: true })
    .map(name => name + (fs.lstatSync(process.env.DATA + '/' + name).isDirectory() ? '/' : ''))]`;

/** A kill may have ended an addition halfway. */
async function strayNamesAt(member: Member): Promise<string[]> {
  const [n, names] = await member.call('eval', LIST);
  const uploads = [n - 2, n - 1, n, n + 1].map(one => `uploads/${one}`);
  const database = ['data.db', 'data.db-wal', 'data.db-shm'];
  const known = [...database, 'count', 'next', 'made/', 'uploads/', ...uploads];
  return names.filter((name: string) => !known.includes(name));
}

const FAULTS: Record<string, Fault> = {
  ...PROCESS_FAULTS,
  async 'a kill during a stop'(active, cluster) {
    active.process.kill('SIGTERM');
    // The next moments are those in which it makes and removes its placeholder.
    const path = [join(active.folder, 'app/data.db'), active.file];
    const isFolder = (one: string) => statSync(one, { throwIfNoEntry: false })?.isDirectory();
    const spinsUntil = Date.now() + 5000;
    await active.logs('the application stops');
    while (Date.now() < spinsUntil && !path.some(isFolder)) await nextTurn();
    await restart(active, 'SIGKILL');
    await cluster.active();
  },
  async 'a frozen launcher'(active, cluster) {
    active.process.kill('SIGSTOP');
    await cluster.active(cluster.others(active)).finally(() => active.process.kill('SIGCONT'));
  },
  async 'a frozen application'(active, cluster) {
    const { group } = active;
    process.kill(-group, 'SIGSTOP');
    const starts = cluster.starts.length;
    if (IS_PROOF)
      return until(
        () => cluster.starts.length > starts,
        () => cluster.logs,
        90_000,
      );
    await pause(1000);
    return process.kill(-group, 'SIGCONT');
  },
  async 'a partition'(active, cluster) {
    cluster.isolate(active);
    await cluster.active(cluster.others(active));
    await pause(500);
    cluster.isolate(null);
  },
  async 'a release that drops a table and crashes'(active, cluster) {
    const [standby] = cluster.others(active);
    const env = { MIGRATION: 'DROP TABLE counters', IS_BROKEN: '1' };
    await restart(standby, 'SIGTERM', { flags: ['--release', 'broken'], env });
    await standby.logs('exited with code 3');
    await cluster.active();
    await restart(standby, 'SIGTERM');
  },
  async 'a restore'(active, cluster, clients) {
    clients.isPaused = true;
    await pause(BACKUP_MS);
    // An orderly stop completes the backup also on a slow machine.
    await active.stop();
    await cluster.stopAll();
    for (const { folder } of cluster.members)
      for (const name of readdirSync(folder)) rmSync(join(folder, name), { recursive: true });
    await cluster.startAll();
    clients.isPaused = false;
  },
  async 'a full disk'(active, cluster) {
    const filler = join(active.folder, 'filler');
    // Mounting needs special rights, which the proof has. A limit on the size of files fails the same writes.
    if (IS_PROOF) expect(() => writeFileSync(filler, Buffer.alloc(300e6))).toThrow('ENOSPC');
    else execFileSync('prlimit', ['--pid', `${active.process.pid}`, '--fsize=1']);
    // The node's log has room in reserve.
    const grow = () =>
      active.call('sql', 'INSERT INTO notes VALUES (randomblob(100000))', CALL_MS).catch(() => {});
    for (let i = 0; i < 100 && active.isRunning; i++) await grow();
    rmSync(filler, { force: true });
    await restart(active, 'SIGKILL');
    await cluster.active();
  },
};

async function verdictAfter(faults: readonly string[], start: Start, kind: keyof typeof NAMES) {
  const names = NAMES[kind];
  await using cluster: Launchers = await Launchers.create(3, ({ folder }) => ({
    ...start,
    ...(kind === 'folder' && {
      dir: join(folder, 'app'),
      file: join(folder, 'app/data.db'),
      before: ['sh', '-c', START_SCRIPT, 'sh'],
    }),
    env: { ...start.env, KONTIKI_BACKUP: join(cluster.folder, 'backups') },
  }));
  mkdirSync(join(cluster.folder, 'backups'));
  await using mounts = new AsyncDisposableStack();
  for (const { folder } of IS_PROOF ? cluster.members : []) {
    execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=250m', 'tmpfs', folder]);
    mounts.defer(() => void execFileSync('umount', ['-l', folder]));
  }
  await cluster.startAll();
  const dice = new Dice(1);
  const history: Operation<Input, CounterOutput>[] = [];
  let isDone = false;
  let calls = 0;
  let answered = 0;
  onTestFinished(() => void (isDone = true));
  const call = async (member: Member, input: Input, limitMs = CALL_MS) => {
    const process = calls++;
    const callTime = performance.now();
    const outcome = await member.call(input.kind, input.name, limitMs).then(
      output => ({ outcome: 'ok', output }) as const,
      // A 503 promises that the application has not seen the request.
      error =>
        ({
          outcome:
            error.status === 503 || error.cause?.code === 'ECONNREFUSED' ? 'failed' : 'unknown',
        }) as const,
    );
    history.push({ process, callTime, returnTime: performance.now(), input, ...outcome });
    if (outcome.outcome === 'ok') answered += 1;
    return outcome.outcome;
  };
  const control = { isPaused: false };
  const clients = Array.from({ length: 8 }, async () => {
    while (!isDone) {
      while (control.isPaused && !isDone) await pause(100);
      const name = dice.pick(names);
      const outcome = await call(
        dice.pick(cluster.members),
        dice.chance(0.5) ? { kind: 'add', by: 1, name } : { kind: 'get', name },
      );
      await pause(outcome === 'ok' ? THINK_MS : 100);
    }
  });
  for (const name of faults) {
    const before = answered;
    await until(
      () => answered > before + 50,
      () => `no progress before ${name}\n${cluster.logs}`,
    );
    await Promise.all(cluster.members.map(member => member.ready()));
    const active = await cluster.active();
    if (kind === 'folder') expect(await strayNamesAt(active), `before ${name}`).toEqual([]);
    await FAULTS[name]!(active, cluster, control);
  }
  isDone = true;
  await Promise.all(clients);
  await restart(await cluster.active(), 'SIGKILL');
  const last = await cluster.active();
  for (const name of names) expect(await call(last, { kind: 'get', name }, 60_000)).toBe('ok');
  if (kind === 'folder') expect(await strayNamesAt(last)).toEqual([]);
  expect(await last.call('sql', 'PRAGMA integrity_check')).toEqual([{ integrity_check: 'ok' }]);
  return checkLinearizable<number, Input, CounterOutput>(history, {
    ...counterModel(),
    key: ({ name }) => name,
  }).verdict;
}

describe('a ledger under kontiki run', { timeout: IS_PROOF ? 1_800_000 : 300_000 }, () => {
  test.each(IS_PROOF ? (['folder', 'file'] as const) : (['folder'] as const))(
    'is linearizable with a %s',
    async kind => {
      const faults = Array.from({ length: IS_PROOF ? 3 : 1 }, () => Object.keys(FAULTS)).flat();
      expect(await verdictAfter(faults, GOOD, kind)).toBe('legal');
    },
  );

  if (IS_PROOF)
    test('is not without the gate', async () => {
      const env = { NODE_OPTIONS: `--import ${join(import.meta.dirname, 'without-gate.mjs')}` };
      expect(await verdictAfter(['a partition'], { ...GOOD, env }, 'folder')).toBe('illegal');
    });
});
