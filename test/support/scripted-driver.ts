// One driver on a scripted core, with a store, transport and state machine that record what they are given.

import { Driver } from '../../src/core/engine/driver/driver.ts';
import type { DriverOptions } from '../../src/core/engine/driver/driver-types.ts';
import { DEFAULTS } from '../../src/core/engine/raft/config.ts';
import type { Ready } from '../../src/core/engine/raft/io.ts';
import { FakeDisk, FakeStore } from './fake-store.ts';
import { FakeTransport } from './fake-transport.ts';
import { JournalMachine } from './journal-machine.ts';
import { command, ScriptedCore } from './scripted-core.ts';
import { VirtualClock } from './virtual-clock.ts';

export const TICK_MS = 10;
export const VOTERS = { voters: [1, 2, 3], outgoing: [], learners: [], learnersNext: [] };

export interface ScriptedOptions extends Partial<Omit<DriverOptions, 'raft' | 'machine'>> {
  readonly raft?: Partial<DriverOptions['raft']>;
  readonly machine?: JournalMachine;
  readonly core?: ScriptedCore;
  readonly disk?: FakeDisk;
}

export async function scriptedDriver(options: ScriptedOptions = {}) {
  const {
    machine = new JournalMachine(),
    core = new ScriptedCore(),
    disk = new FakeDisk(),
  } = options;
  const clock = new VirtualClock();
  const store = new FakeStore(1, disk);
  const transport = new FakeTransport();
  const logged: string[] = [];
  const driver = new Driver({
    tickMs: TICK_MS,
    initialConfig: VOTERS,
    createCore: () => core,
    ...options,
    raft: { ...DEFAULTS, id: 1, random: () => 0, electionTicks: 20, ...options.raft },
    events: { log: (level, text) => void logged.push(`${level} ${text}`), ...options.events },
    clock,
    store,
    transport,
    machine,
  });
  await driver.start();
  await clock.settle();
  /** Lets the driver process a Ready. */
  async function say(part: Partial<Ready>): Promise<void> {
    core.say(part);
    driver.campaign();
    await clock.settle();
  }
  const commit = (from: number, to = from) =>
    say({
      committed: Array.from({ length: to - from + 1 }, (_, i) => command(from + i, `c${from + i}`)),
    });
  return { clock, core, store, transport, machine, driver, logged, say, commit };
}
