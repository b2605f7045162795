// `kontiki demo`: a whole cluster in one process, with keys to break it. Shows leader changes as they
// happen.

import { KontikiError } from '../../core/base/errors.ts';
import { systemHost } from '../../core/base/system-host.ts';
import { VERSION } from '../../core/base/version.ts';
import { jsonLogger, silentLogger } from '../../etcd/server/config/logger.ts';
import { nodeFailureReport } from '../serve/node-advice.ts';
import type { CliContext } from '../terminal/context.ts';
import { ExitCode } from '../terminal/exit-codes.ts';
import { readKeys } from '../terminal/keys.ts';
import { ownCommand } from '../terminal/own-command.ts';
import { CliError, reporting } from '../terminal/report.ts';
import { StopSignals } from '../terminal/signals.ts';
import { styleFor } from '../terminal/style.ts';
import { DemoCluster, type DemoNode, TIMING } from './demo-cluster.ts';
import { logsText } from './demo-logs.ts';
import { DemoPartition } from './demo-partition.ts';
import { type DemoPorts, demoPorts } from './demo-ports.ts';
import { banner, eventLine, HELP_LINES } from './demo-text.ts';
import { putThrough } from './demo-writes.ts';
import { openBrowser, servePage } from './page-server.ts';

export interface DemoFlags {
  readonly nodes: number;
  readonly basePort?: number;
  readonly seconds?: number;
  readonly verbose: boolean;
}

const FIRST_LEADER_MS = 30_000;
const POLL_MS = 20;
const FREEZE_MS = 3000;

export function demo(this: CliContext, flags: DemoFlags): Promise<void> {
  return reporting(this, async () => {
    const { stderr } = this.process;
    const logger = flags.verbose
      ? jsonLogger(systemHost, 'info', line => stderr.write(line))
      : silentLogger;
    const signals = new StopSignals(logger);
    const ports = await demoPorts(flags.nodes, flags.basePort);
    const startedAt = performance.now();
    const failed = (node: DemoNode, why: string) => show?.nodeFailed(node, why);
    let show: Demo | null = null;
    const cluster = await start(() => DemoCluster.start(ports.nodes, logger, failed));
    // The playground is optional: the demo also runs without it.
    const page = await servePage().catch(() => null);
    show = new Demo(this, cluster, page?.url ?? null);
    try {
      await Promise.race([show.run(ports, startedAt, flags), signals.first]);
    } finally {
      show.close();
      page?.close();
      await cluster.stop();
      signals.close();
    }
    return ExitCode.OK;
  });
}

async function start<T>(run: () => Promise<T>): Promise<T> {
  try {
    return await run();
  } catch (error) {
    if (!(error instanceof KontikiError)) throw error;
    throw new CliError(nodeFailureReport("The demo can't start.", error));
  }
}

class Demo {
  readonly #context: CliContext;
  readonly #cluster: DemoCluster;
  readonly #playground: string | null;
  readonly #partition: DemoPartition;
  readonly #killed: DemoNode[] = [];
  readonly #timers = new Set<NodeJS.Timeout>();
  #stopKeys: () => void = () => {};
  #leader: DemoNode | null = null;
  #term = 0;
  /** The time at which the last leader was lost. Used to report the duration of the election. */
  #leaderlessAt = 0;
  /** The leader that was frozen, and its term, until that node has learned of a later leader. */
  #thawed: { readonly node: DemoNode; readonly term: number } | null = null;
  #busy = false;
  #closed = false;

  constructor(context: CliContext, cluster: DemoCluster, playground: string | null) {
    this.#context = context;
    this.#cluster = cluster;
    this.#playground = playground;
    this.#partition = new DemoPartition(cluster, (text, key) => this.#printEvent(text, key));
  }

  /** Resolves when the user or --seconds ends it. */
  async run(ports: DemoPorts, startedAt: number, { seconds }: DemoFlags): Promise<void> {
    const electedMs = await this.#firstLeader(startedAt);
    if (this.#closed) return;
    const hasKeys = this.#context.stdin.isTTY === true;
    this.#printBanner(ports, electedMs, hasKeys);
    this.#timers.add(setInterval(() => this.#poll(), POLL_MS));
    await new Promise<void>(resolve => {
      if (hasKeys) this.#stopKeys = readKeys(key => this.#press(key, resolve));
      if (seconds !== undefined) this.#timers.add(setTimeout(resolve, seconds * 1000));
    });
  }

  nodeFailed(node: DemoNode, why: string): void {
    this.#killed.push(node);
    this.#printEvent(`${node.name} has failed: ${why}`);
  }

  close(): void {
    this.#closed = true;
    this.#stopKeys();
    for (const timer of this.#timers) clearTimeout(timer);
  }

  async #firstLeader(startedAt: number): Promise<number> {
    while (!this.#closed) {
      const { leader, nodes } = this.#cluster;
      if (leader !== null) {
        const electedMs = Math.round(performance.now() - startedAt);
        await Promise.all(nodes.map(node => node.server?.ready));
        // On a busy machine, the leader may have stepped down meanwhile.
        if (this.#cluster.leader !== leader) continue;
        this.#leader = leader;
        this.#term = leader.term;
        return electedMs;
      }
      if (performance.now() - startedAt > FIRST_LEADER_MS) throw noLeader();
      await new Promise(resolve => this.#timers.add(setTimeout(resolve, POLL_MS)));
    }
    return 0;
  }

  #printBanner({ taken }: DemoPorts, electedMs: number, hasKeys: boolean): void {
    const { nodes, dir, canLose } = this.#cluster;
    const { stdout, env } = this.#context.process;
    const playground = this.#playground;
    const facts = {
      version: VERSION,
      command: ownCommand(env),
      dir,
      nodes,
      electedMs,
      term: this.#term,
      playground,
    };
    const text = banner({ ...facts, canLose, takenPort: taken, hasKeys }, styleFor(stdout, env));
    stdout.write(text);
  }

  #printEvent(text: string, key = ''): void {
    if (this.#closed) return;
    this.#context.process.stdout.write(`${eventLine(new Date(), key, text)}\n`);
  }

  #poll(): void {
    this.#reportLeaderChange();
    this.#reportStepDown();
    this.#partition.poll();
  }

  /** Prints a line for each new term that has a leader. */
  #reportLeaderChange(): void {
    const { leader } = this.#cluster;
    if (leader === null) {
      if (this.#leader !== null) this.#markLeaderless();
      return;
    }
    const { term } = leader;
    // A term has one leader, so a leader that returns from a pause within its term was not elected again.
    if (term === this.#term) this.#leader = leader;
    if (term <= this.#term) return;
    // A leader that is cut off steps down late, which would make the election look short.
    const isTimed = this.#leader === null && !this.#partition.awaitsNewLeader;
    const after = isTimed ? ` after ${ms(performance.now() - this.#leaderlessAt)}` : '';
    this.#leader = leader;
    this.#term = term;
    this.#printEvent(`${leader.name} is leader of term ${term}${after}`);
  }

  #reportStepDown(): void {
    if (this.#thawed === null) return;
    const { node, term } = this.#thawed;
    const { leader } = this.#cluster;
    // Until the later term has a leader, the node may be a candidate, and win.
    if (node.term <= term || node.term !== leader?.term) return;
    this.#thawed = null;
    if (node !== leader)
      this.#printEvent(`${node.name} has learned of term ${node.term}, and is a follower`);
  }

  #markLeaderless(): void {
    this.#leader = null;
    this.#leaderlessAt = performance.now();
  }

  #press(key: string, quit: () => void): void {
    if (key === 'q') return quit();
    if (key === 'o') this.#openPlayground();
    if (key === 'l') this.#printLogs();
    if (key === 'h') for (const line of HELP_LINES) this.#printEvent(line);
    const work = {
      k: () => this.#kill(),
      f: () => this.#freeze(),
      r: () => this.#restart(),
      p: () => this.#partition.toggle(),
    }[key];
    if (work === undefined) return;
    if (this.#busy) return this.#printEvent('ignored, because the last key has not finished', key);
    this.#busy = true;
    work()
      .then(() => this.#reportLostMajority())
      .catch((error: unknown) => this.#printEvent(`failed: ${String(error)}`, key))
      .finally(() => {
        this.#busy = false;
      });
  }

  #openPlayground(): void {
    if (this.#playground === null) return this.#printEvent('the playground is not built', 'o');
    openBrowser(this.#playground);
    this.#printEvent(`opened ${this.#playground}`, 'o');
  }

  #printLogs(): void {
    const { nodes } = this.#cluster;
    const logs = nodes.flatMap(({ log }) => log ?? []);
    if (logs.length === 0) return this.#printEvent('all nodes are down', 'l');
    const down = nodes.filter(({ server }) => server === null);
    const frozen = nodes.filter(({ freezer }) => freezer.isFrozen);
    this.#printEvent(`the end of each log${noteOn('down', down)}${noteOn('frozen', frozen)}`, 'l');
    this.#context.process.stdout.write(logsText(logs));
  }

  async #kill(): Promise<void> {
    const { leader } = this.#cluster;
    if (leader === null) return this.#printEvent('there is no leader to kill', 'k');
    const { term } = leader;
    this.#killed.push(leader);
    this.#markLeaderless();
    this.#printEvent(`killed ${leader.name} (leader, term ${term})`, 'k');
    if (this.#cluster.hasMajorityWithout(leader))
      this.#printEvent('its connections close, so the others skip the election timeout');
    const killing = leader.kill();
    void this.#reportPause(leader, 'demo/killed');
    await killing;
  }

  async #freeze(): Promise<void> {
    const { leader } = this.#cluster;
    if (leader === null) return this.#printEvent('there is no leader to freeze', 'f');
    const { name, term } = leader;
    this.#cluster.freeze(leader);
    this.#markLeaderless();
    this.#printEvent(`froze ${name} (leader, term ${term}) for ${FREEZE_MS / 1000} s`, 'f');
    const timeouts = `${TIMING.electionTimeoutMs} to ${ms(2 * TIMING.electionTimeoutMs)}`;
    this.#printEvent(
      this.#cluster.hasMajorityWithout(leader)
        ? `it is silent, so the others wait for a timeout of ${timeouts}`
        : 'no majority is left without it, so writes wait',
    );
    void this.#reportPause(leader, 'demo/frozen');
    await new Promise(resolve => this.#timers.add(setTimeout(resolve, FREEZE_MS)));
    this.#printEvent(`${name} runs again`);
    this.#thawed = { node: leader, term };
    this.#cluster.thaw();
  }

  async #reportPause(lost: DemoNode, key: string): Promise<void> {
    const from = this.#leaderlessAt;
    const { running, network } = this.#cluster;
    const driver = running.find(
      node => node !== lost && !network.cutOff.has(node.driver!.id),
    )?.driver;
    if (!driver || !(await putThrough(driver, key, lost.name))) return;
    this.#reportLeaderChange();
    this.#printEvent(`writes paused for ${ms(performance.now() - from)}`);
  }

  #reportLostMajority(): void {
    if (this.#cluster.canLose < 0) {
      this.#printEvent('no majority is left: writes wait until you restart a node with r');
    } else if (this.#partition.blocksMajority) {
      this.#printEvent('neither side has a majority: writes wait until you heal with p');
    }
  }

  async #restart(): Promise<void> {
    const node = this.#killed.shift();
    if (node === undefined) return this.#printEvent('no node is down', 'r');
    await node.start(why => this.nodeFailed(node, why));
    this.#printEvent(`started ${node.name} again from its files`, 'r');
  }
}

function noteOn(state: string, nodes: readonly DemoNode[]): string {
  return nodes.length === 0 ? '' : ` (${state}: ${nodes.map(({ name }) => name).join(', ')})`;
}

function ms(time: number): string {
  return `${Math.round(time)} ms`;
}

function noLeader(): CliError {
  return new CliError({
    headline: 'The demo cluster did not elect a leader within 30 s.',
    details: [['next', ['kontiki demo --verbose     shows the log of the nodes']]],
    exitCode: ExitCode.UNAVAILABLE,
  });
}
