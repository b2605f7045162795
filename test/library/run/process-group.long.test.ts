// Processes that are easy to miss: those in other groups, orphans, and one whose main thread has ended. Linux shows that one
// as a zombie without files, although its other threads run.

import { spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { describe, expect, onTestFinished, test } from 'vitest';
import { ProcessGroup } from '../../../src/library/run/process/process-group.ts';
import { HAS_PROCESS_LIST, userOf } from '../../../src/library/run/process/process-list.ts';
import { testDirectory } from '../../support/directories.ts';
import { removeDirectory, temporaryDirectory } from '../../support/process-ports.ts';
import { hasProgram } from '../../support/requirements.ts';
import { APP, isAlive, Launchers, until } from './launchers.ts';

/** Any process with threads can pass through this state as it ends. This one stays in it, with a file open that has its id. */
const WITHOUT_MAIN_THREAD = `import ctypes, os, signal, sys, threading, time
signal.signal(signal.SIGTERM, signal.SIG_IGN)
file = open(sys.argv[1], 'w')
print(os.getpid(), file=file, flush=True)
threading.Thread(target=time.sleep, args=[120]).start()
ctypes.CDLL(None).pthread_exit(None)`;

async function start(...before: string[]) {
  const folder = fs.realpathSync(temporaryDirectory());
  onTestFinished(() => removeDirectory(folder));
  const path = join(folder, 'open');
  fs.writeFileSync(path, '');
  const command = [...before, 'python3', '-c', WITHOUT_MAIN_THREAD, path];
  const group = new ProcessGroup(command, process.env);
  onTestFinished(() => group.kill());
  const pid = await until(
    () => Number(fs.readFileSync(path, 'latin1')),
    () => 'the process has not started',
  );
  const stat = () => fs.readFileSync(`/proc/${pid}/stat`, 'latin1');
  await until(() => stat().includes(') Z '), stat);
  return { group, pid, path };
}

const canRun = HAS_PROCESS_LIST && ['python3', 'setsid'].every(hasProgram);

describe.runIf(canRun)('a thread that outlives the main thread', { timeout: 120_000 }, () => {
  test('rule orderly-stop: a stop waits for it', async () => {
    const { group, pid } = await start();
    expect(group.processes).toEqual([pid]);
    expect([await group.stop(100), isAlive(pid)]).toEqual([false, false]);
  });

  test('rule orderly-stop: it is killed if it has left the group', async () => {
    const { group, pid } = await start('setsid', '--fork');
    await group.kill();
    await expect.poll(() => isAlive(pid)).toBe(false);
  });

  test('it counts as a user of the files that it has open', async () => {
    const { pid, path } = await start();
    expect(userOf(path)).toBe(pid);
  });
});

describe.runIf(canRun)('a server in its own process group', { timeout: 120_000 }, () => {
  /** Writes its id, and a line for each SIGTERM. It ends a little after the first. */
  const SERVER = `trap 'echo term >>"$0"; n=\${n:-5}' TERM; echo $$ >>"$0"
    while [ "$n" != 0 ]; do sleep 0.05; n=\${n:+$((n - 1))}; done 2>/dev/null`;
  const FORWARDING = 'setsid "$@" & trap "kill $!" TERM; wait; wait';

  test.runIf(['bash', 'script'].every(hasProgram)).each([
    ['a shell with job control', ['bash', '-c', 'set -m; sleep 100 & wait %1']],
    ['script', ['script', '-qefc', 'sleep 100', '/dev/null']],
  ])('rule wal-limit: %s goes on after a suspension', async (_, command) => {
    const group = new ProcessGroup(command, process.env);
    onTestFinished(() => group.kill());
    const stats = () => group.processes.map(pid => fs.readFileSync(`/proc/${pid}/stat`, 'latin1'));
    const states = () =>
      stats()
        .map(stat => /\) (.)/.exec(stat)![1])
        .join('');
    await expect.poll(() => stats().join()).toContain('(sleep) S');
    const before = stats().length;
    await group.whileSuspended(() => expect.poll(states).toMatch(/^T+$/));
    await pause(300);
    await expect.poll(states).toBe('S'.repeat(before));
  });

  test.each([
    ['a wrapper that passes no signal on', ['setsid', '--fork', '--wait']],
    ['a supervisor that does', ['sh', '-c', FORWARDING, 'sh']],
    ['no parent', ['setsid', '--fork']],
  ])(
    'rules wal-limit and orderly-stop: with %s, it is suspended, and gets one SIGTERM',
    async (_, wrapper) => {
      const folder = testDirectory();
      const path = join(folder, 'lines');
      fs.writeFileSync(path, '');
      const lines = () => fs.readFileSync(path, 'latin1').split('\n').slice(0, -1);
      const group = new ProcessGroup([...wrapper, 'bash', '-c', SERVER, path], process.env);
      onTestFinished(() => group.kill());
      const pid = await until(
        () => lines()[0],
        () => 'the server has not started',
      );
      const stat = () => fs.readFileSync(`/proc/${pid}/stat`, 'latin1');
      await group.whileSuspended(
        async () => void (await until(() => stat().includes(') T '), stat)),
      );
      expect([await group.stop(60_000), lines()]).toEqual([true, [pid, 'term']]);
    },
  );
});

const NAMESPACE = ['--user', '--map-root-user', '--pid', '--kill-child', '--mount-proc'];
const hasNamespaces = spawnSync('unshare', [...NAMESPACE, 'true']).status === 0;

test.runIf(hasNamespaces)(
  'as process 1, a launcher leaves no zombies, and keeps its variables, signals and exit code',
  { timeout: 120_000 },
  async () => {
    await using cluster = await Launchers.create(1);
    const member = cluster.members[0]!.start({
      before: ['unshare', ...NAMESPACE],
      command: [process.execPath, '--no-warnings', APP],
      env: { 'a.b': 'c' },
    });
    await member.ready();
    const orphan = await member.call(
      'eval',
      "return Number(process.getBuiltinModule('child_process').execSync('sleep 0.2 >&- 2>&- & echo $!'))",
    );
    await expect
      .poll(() => member.call('eval', `return fs.existsSync('/proc/${orphan}')`))
      .toBe(false);
    expect((await member.call('env'))['a.b']).toBe('c');
    await member.call('eval', 'setTimeout(() => process.kill(1), 100)');
    expect([await member.exited, member.log]).toEqual([
      0,
      expect.stringContaining('complete SQLite file again'),
    ]);
  },
);

test.runIf(HAS_PROCESS_LIST)(
  'rule orderly-stop: the command ends with a launcher that dies before its watchdog has got the group',
  { timeout: 60_000 },
  async () => {
    const source = join(import.meta.dirname, '../../../src/library/run/process/process-group.ts');
    const launcher = `import children from 'node:child_process';
      import { writeSync } from 'node:fs';
      import { syncBuiltinESMExports } from 'node:module';
      const { spawn } = children;
      children.spawn = (program, ...rest) => {
        const child = spawn(program, ...rest);
        if (program !== 'sleep') return child;
        writeSync(1, String(child.pid));
        process.kill(process.pid, 'SIGKILL');
      };
      syncBuiltinESMExports();
      const { ProcessGroup } = await import(${JSON.stringify(source)});
      new ProcessGroup(['sleep', '30'], process.env, ${JSON.stringify(join(testDirectory(), 'record'))});`;
    const { stdout, signal } = spawnSync(process.execPath, ['--input-type=module', '-e', launcher]);
    const pid = Number(stdout);
    expect([signal, pid > 0]).toEqual(['SIGKILL', true]);
    await expect.poll(() => isAlive(pid), { timeout: 15_000 }).toBe(false);
  },
);
