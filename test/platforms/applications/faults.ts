// Three replicas start at once and get traffic. Their leader is killed and returns, and then all restart in turn.

import assert from 'node:assert/strict';
import { pause, until } from '../../support/process-wait.ts';
import { leaderOf, type Server, startThree, WAIT_MS } from './processes.ts';
import { createProject, type Product } from './product.ts';

const WRITES_OF_A_PHASE = 30;
const THINK_MS = 20;
/** Both pauses are mostly the scheduling of a start on shared cores. A start under the lock takes several seconds. */
const NOISE_MS = 500;

export async function surviveFaults(product: Product, folder: string): Promise<object> {
  createProject(product, folder);
  const servers = await startThree(product, folder);
  const traffic = new Traffic(product, servers);
  await traffic.progress();

  const leader = await leaderOf(servers);
  const crashMs = await traffic.longestPause(async () => {
    await leader.stop('SIGKILL');
    await traffic.progress();
    await leader.start();
  });
  const failedAtCrash = traffic.failures.splice(0).length;

  const restartsMs: number[] = [];
  for (const server of servers) {
    const restart = async (): Promise<void> => {
      await server.stop('SIGTERM');
      assert.doesNotMatch(server.log, /exits before its node has closed/);
      await server.start();
    };
    restartsMs.push(await traffic.longestPause(restart));
  }
  await traffic.stop();

  for (const { url } of servers) {
    const stored = await allTitles(product, url);
    const lost = traffic.acknowledged.filter(title => !stored.includes(title));
    assert.deepEqual(lost, [], `the acknowledged writes that ${url} lacks`);
    assert.equal(new Set(stored).size, stored.length, 'no write is stored twice');
  }
  const figures = { writes: traffic.acknowledged.length, failedAtCrash, crashMs, restartsMs };
  const failedAtRestarts = traffic.failures;
  assert(
    Math.max(...restartsMs) <= crashMs + NOISE_MS,
    `a restart pauses writes for longer than a crash: ${JSON.stringify(figures)}`,
  );
  return { ...figures, failedAtRestarts };
}

async function allTitles(product: Product, url: string): Promise<string[]> {
  const all: string[] = [];
  for (let page = 1; all.length === 100 * (page - 1); page++)
    all.push(...(await product.titles(url, page)));
  return all;
}

/** One caller for each node, which writes and lists while that node is in service. */
class Traffic {
  readonly acknowledged: string[] = [];
  readonly failures: string[] = [];
  readonly #product: Product;
  readonly #callers: Promise<void>[];
  #isRunning = true;
  #writtenAt = performance.now();
  #longestMs = 0;

  constructor(product: Product, servers: readonly Server[]) {
    this.#product = product;
    this.#callers = servers.map(server => this.#call(server));
  }

  async progress(): Promise<void> {
    const goal = this.acknowledged.length + WRITES_OF_A_PHASE;
    const hasProgressed = (): boolean => {
      if (this.acknowledged.length >= goal) return true;
      throw new Error(`the last failure: ${this.failures.at(-1)}`);
    };
    await until('writes are acknowledged', hasProgressed, WAIT_MS);
  }

  /** The longest time in which no node has acknowledged a write. */
  async longestPause(fault: () => Promise<void>): Promise<number> {
    this.#longestMs = 0;
    await fault();
    await this.progress();
    return Math.round(this.#longestMs);
  }

  async stop(): Promise<void> {
    this.#isRunning = false;
    await Promise.all(this.#callers);
  }

  async #call(server: Server): Promise<void> {
    for (let n = 0; this.#isRunning; n++) {
      await pause(THINK_MS);
      if (!server.isInService) continue;
      try {
        if (n % 4 === 3) await this.#product.titles(server.url, 1);
        else await this.#write(server.url, `${server.url} ${n}`);
      } catch (error) {
        this.failures.push(`${server.url}: ${(error as Error).cause ?? error}`);
      }
    }
  }

  async #write(url: string, title: string): Promise<void> {
    await this.#product.add(url, title);
    this.acknowledged.push(title);
    const now = performance.now();
    this.#longestMs = Math.max(this.#longestMs, now - this.#writtenAt);
    this.#writtenAt = now;
  }
}
