// When the launcher takes the application's processes for ended.

import { readFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { ProcessGroup } from '../../../src/library/run/machine/process-group.ts';
import { HAS_PROCESS_LIST } from '../../../src/library/run/machine/process-list.ts';
import { hasProgram } from '../../support/requirements.ts';
import { isAlive, until } from './launchers.ts';

/** Any process with threads can pass through this state as it ends. This one stays in it. */
const WITHOUT_MAIN_THREAD = `import ctypes, signal, threading, time
signal.signal(signal.SIGTERM, signal.SIG_IGN)
threading.Thread(target=time.sleep, args=[120]).start()
ctypes.CDLL(None).pthread_exit(None)`;

test.runIf(HAS_PROCESS_LIST && hasProgram('python3'))(
  'rule 11: a stop waits for a thread that outlives the main thread',
  { timeout: 120_000 },
  async () => {
    const group = new ProcessGroup(['python3', '-c', WITHOUT_MAIN_THREAD], process.env);
    onTestFinished(() => group.kill());
    const pid = group.id!;
    const stat = () => readFileSync(`/proc/${pid}/stat`, 'latin1');
    await until(() => stat().includes(') Z '), stat);
    expect(group.processes).toEqual([pid]);
    expect([await group.stop(100), isAlive(pid)]).toEqual([false, false]);
  },
);
