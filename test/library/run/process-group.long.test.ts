// A process whose main thread has ended. Linux shows it as a zombie without files, although its other threads run.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { ProcessGroup } from '../../../src/library/run/process/process-group.ts';
import { HAS_PROCESS_LIST, userOf } from '../../../src/library/run/process/process-list.ts';
import { removeDirectory, temporaryDirectory } from '../../support/process-ports.ts';
import { hasProgram } from '../../support/requirements.ts';
import { isAlive, until } from './launchers.ts';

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
  test('rule 11: a stop waits for it', async () => {
    const { group, pid } = await start();
    expect(group.processes).toEqual([pid]);
    expect([await group.stop(100), isAlive(pid)]).toEqual([false, false]);
  });

  test('rule 11: it is killed if it has left the group', async () => {
    const { group, pid } = await start('setsid', '--fork');
    await group.kill();
    await expect.poll(() => isAlive(pid)).toBe(false);
  });

  test('it counts as a user of the files that it has open', async () => {
    const { pid, path } = await start();
    expect(userOf(path)).toBe(pid);
  });
});
