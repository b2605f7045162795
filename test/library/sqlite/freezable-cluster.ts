// Three nodes of sqliteDatabase() in a NodeCluster, for work that freezes and crashes them while time passes.

import { onTestFinished } from 'vitest';
import { pause } from '../../../src/core/base/clock.ts';
import { clockInContext } from '../../../src/core/base/system-context.ts';
import { SharedStates } from '../../../src/library/node/machine/dev-checks.ts';
import {
  type OpenOptions,
  openNode,
  type Surroundings,
} from '../../../src/library/node/open/open-node.ts';
import { type SqliteDatabase, sqliteDatabase } from '../../../src/library/sqlite/index.ts';
import { NodeCluster } from '../../support/node-cluster.ts';

const IDS = [1, 2, 3];

class SqlCluster extends NodeCluster<SqliteDatabase> {
  readonly #devChecks = { create: () => sqliteDatabase(), states: new SharedStates() };

  protected override defaults() {
    return { machine: sqliteDatabase(), electionMs: 1000, heartbeatMs: 200 };
  }

  protected override open(options: OpenOptions<SqliteDatabase>, given: Surroundings) {
    return openNode(options, {
      ...given,
      clock: clockInContext(given.clock),
      devChecks: this.#devChecks,
    });
  }
}

export async function freezableCluster(messageMs: () => number) {
  const cluster = new SqlCluster({ messageMs });
  const { clock, network } = cluster;
  const run = <T>(promise: Promise<T>) => cluster.run(promise, 600_000);
  const open = async (id: number) => ({
    node: await cluster.launch(id, { with: IDS }),
    clock: cluster.clockOf(id),
  });
  const replicas = await run(Promise.all(IDS.map(open)));
  onTestFinished(() => run(Promise.all(replicas.map(({ node }) => node.kill()))).then(() => {}));
  await run(Promise.all(replicas.map(({ node }) => node.ready)));
  /** Kills the node, and puts a new one in its place in `replicas` after `downMs`. */
  const crash = async (id: number, downMs: number): Promise<void> => {
    await cluster.node(id).kill();
    await pause(clock, downMs);
    replicas[id - 1] = await open(id);
  };
  return { clock, network, replicas, run, crash };
}
