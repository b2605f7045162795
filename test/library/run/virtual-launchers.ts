// Real launchers on real nodes in virtual time, with a model of their machines and of the proxy.

import { pause } from '../../../src/core/base/clock.ts';
import { NO_REQUESTS } from '../../../src/core/base/launcher-status.ts';
import { DevCluster } from '../../../src/library/node/dev/dev-cluster.ts';
import { systemSurroundings } from '../../../src/library/node/open/system-surroundings.ts';
import type { Place } from '../../../src/library/run/decisions/roster.ts';
import { Launcher } from '../../../src/library/run/launcher/launcher.ts';
import { storedFile } from '../../../src/library/run/launcher/stored-file.ts';
import { RunState } from '../../../src/library/run/state/run-state.ts';
import {
  oneWriterDatabase,
  type SqliteDatabase,
} from '../../../src/library/sqlite/machine/sqlite-database.ts';
import type { Operation } from '../../../src/verify/check/history.ts';
import type { CounterInput, CounterOutput } from '../../../src/verify/check/models.ts';
import { VirtualClock } from '../../../src/verify/testing/virtual-clock.ts';
import { Dice } from '../../support/dice.ts';
import { Disk, type Image, imageOf, ModelSite, type World } from './model-site.ts';

export const START_MS = 20_000;
export const STOP_MS = 9000;

export interface Machine {
  readonly id: number;
  readonly disk: Disk;
  /** Null while the launcher's process does not run. */
  process: { readonly launcher: Launcher; readonly site: ModelSite } | null;
  release: string;
  hasBackups?: boolean;
  place?: Place;
}

class QuickClock extends VirtualClock {
  protected override readonly quietTurns = 1;
}

export class VirtualLaunchers implements World {
  readonly clock = new QuickClock();
  readonly dice: Dice;
  readonly images = new Set<string>();
  readonly starts: World['starts'] = [];
  readonly violations: string[] = [];
  readonly history: Operation<CounterInput, CounterOutput>[] = [];
  readonly log: string[] = [];
  readonly machines: Machine[];
  readonly cluster: DevCluster<SqliteDatabase>;
  /** For the launchers that start from now on. */
  electionMs = 1000;
  startMs = START_MS;
  /** Every proxy has these. */
  readonly counts = { ...NO_REQUESTS };
  isPortBlocked = (_from: number, _to: number) => false;
  #calls = 0;

  constructor(seed: number, size = 3) {
    const dice = new Dice(seed);
    this.dice = dice;
    const { clock } = this;
    const record = (text: string) => void this.log.push(`${Math.round(clock.now())} ${text}`);
    const logger = { info: record, warn: record, error: record };
    const options = { machine: oneWriterDatabase, electionMs: 1000, heartbeatMs: 100, logger };
    const schedule = (run: () => void) => void clock.after(dice.random() * 4, run);
    const surroundings = { ...systemSurroundings, clock, random: dice.random, schedule };
    this.cluster = new DevCluster(size, { ...options, compareMs: 600_000 }, surroundings);
    this.machines = Array.from({ length: size }, (_, i) => {
      return { id: i + 1, disk: new Disk(), process: null, release: 'v1' };
    });
  }

  get active(): Machine | undefined {
    return this.machines.find(({ process }) => process?.launcher.route?.gate !== undefined);
  }

  get standbys(): Machine[] {
    return this.machines.filter(machine => machine !== this.active);
  }

  async run<T>(work: Promise<T>, limitMs = 120_000): Promise<T> {
    let isSettled = false;
    void Promise.allSettled([work]).then(() => (isSettled = true));
    await this.until(() => isSettled, limitMs);
    return work;
  }

  async until(condition: () => unknown, limitMs = 60_000): Promise<void> {
    for (const end = this.clock.now() + limitMs; !condition(); await this.clock.advance(20))
      if (this.clock.now() > end)
        throw new Error(
          `not within ${limitMs} ms: ${condition}\n${this.log.slice(-30).join('\n')}`,
        );
  }

  async serving(limitMs?: number): Promise<Machine> {
    await this.until(() => this.active, limitMs);
    return this.active!;
  }

  async startAll(): Promise<void> {
    for (const machine of this.machines) await this.start(machine);
  }

  async start(machine: Machine, release = machine.release): Promise<void> {
    const { id, disk, hasBackups = false } = machine;
    const node = await this.run(this.cluster.restart(id));
    const site = new ModelSite(disk, this, id, release);
    const newKey = () => `${this.dice.random()}`;
    const settings = {
      release,
      hasBackups,
      host: '',
      port: id,
      electionMs: this.electionMs,
      startMs: this.startMs,
      stopMs: STOP_MS,
      newKey,
      place: machine.place,
      ignored: disk.hasDir ? [] : undefined,
    };
    const probe = async ({ port }: { port: number }) => {
      await pause(this.clock, 2);
      const isOpen = this.machines[port - 1]!.process !== null && !this.isPortBlocked(id, port);
      return isOpen ? null : 'refused';
    };
    const gauges = {
      counts: this.counts,
      waiting: 0,
      get freeBytes() {
        return disk.freeBytes;
      },
    };
    const launcher = new Launcher({ node, site, settings, probe, gauges });
    node.applicationPort.application = launcher;
    Object.assign(machine, { release, process: { launcher, site } });
  }

  async kill(machine: Machine): Promise<void> {
    const { launcher, site } = machine.process!;
    machine.process = null;
    site.isDead = true;
    await this.run(this.cluster.kill(machine.id));
    site.application?.crash(null);
    launcher.close();
  }

  /** Resolves as Launcher.stop() does. */
  async stop(machine: Machine): Promise<string | null> {
    const setAside = await this.run(machine.process!.launcher.stop());
    await this.run(this.cluster.node(machine.id).close());
    await this.kill(machine);
    return setAside;
  }

  async deploy(machine: Machine, release: string): Promise<void> {
    await this.stop(machine);
    await this.start(machine, release);
  }

  /** With `isSilent`, messages wait as for a frozen process. Otherwise the connections close. */
  isolate({ id }: Machine, isSilent: boolean): void {
    const { network } = this.cluster;
    if (!isSilent) return network.isolate(id);
    for (const { id: other } of this.machines) {
      network.stall(id, other, 'messages');
      network.stall(other, id, 'messages');
    }
  }

  heal(): void {
    const { network } = this.cluster;
    network.healAll();
    for (const from of this.machines)
      for (const to of this.machines) network.resume(from.id, to.id, 'messages');
  }

  /** The file as this machine's node has it. */
  storedAt({ id }: Machine): Image {
    const state = new RunState(this.cluster.node(id));
    return imageOf(storedFile(state, state.pointer));
  }

  rowsAt({ id }: Machine): number {
    const count = 'SELECT count(*) AS n FROM kontiki_run_pages WHERE number > 0';
    return this.cluster.node(id).localRead(({ db }) => db.prepare<{ n: number }>(count).get()!.n);
  }

  /** Sends a request as the proxy would. Resolves to undefined if it has no answer. */
  async call(entry: Machine, kind: 'add' | 'get'): Promise<number | undefined> {
    const { clock, dice } = this;
    const callTime = clock.now();
    const first = entry.process?.launcher.route;
    await pause(clock, dice.between(1, 3));
    const target = first?.gate ? entry : this.machines.find(({ id }) => id === first?.port);
    const route = target?.process?.launcher.route;
    const application = target?.process?.site.application;
    if (!route?.gate || route.key !== first!.key || !application?.isRunning || application.isHung)
      return;
    const request = { isEndless: false, cut() {} };
    route.requests.all.add(request);
    const ticket = route.gate.arrive(dice.chance(0.5));
    let output: number | undefined = kind === 'add' ? application.add() : application.image[0]!;
    await pause(clock, dice.between(1, 20));
    await route.gate.pass(ticket)?.catch(() => (output = undefined));
    route.requests.delete(request);
    const input = kind === 'add' ? { kind, by: 1 } : { kind };
    const outcome = output === undefined ? 'unknown' : 'ok';
    this.history.push({
      process: this.#calls++,
      callTime,
      returnTime: clock.now(),
      input,
      output,
      outcome,
    });
    return output;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const machine of this.machines) if (machine.process !== null) await this.kill(machine);
  }
}
