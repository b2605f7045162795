// A client that writes numbered keys through every pod, ready or not, and reads them back. Each key names its
// deployment, so a read also shows data that has come from another one.

import { textOf } from '../../../../core/base/bytes.ts';
import { Prng } from '../../time/prng.ts';
import { sleep, unexpected } from '../context.ts';
import type { Deployment } from '../platform/deployment.ts';
import type { Platform } from '../platform/platform.ts';
import type { Pod } from '../platform/pod.ts';
import type { LineageOracle } from './lineage.ts';

export const LEDGER_PREFIX = '/oracle/';
export const LEDGER_VALUE = 'intact';
const WRITE_EVERY_MS = 500;
const READ_RATE = 0.05;

export class Ledger {
  readonly counts = { operations: 0, acknowledged: 0 };
  /** The keys of the acknowledged writes. */
  readonly acknowledged = new Set<string>();
  readonly #platform: Platform;
  readonly #oracle: LineageOracle;
  /** For each copy of the main deployment: the number of the last write before it was made. */
  readonly #copies = new Map<Deployment, number>();

  constructor(platform: Platform, oracle: LineageOracle) {
    this.#platform = platform;
    this.#oracle = oracle;
  }

  async run(): Promise<never> {
    const { context, main, deployments } = this.#platform;
    const random = Prng.stream(context.seed, 'ledger');
    for (;;) {
      await sleep(context, WRITE_EVERY_MS);
      for (const pod of main.pods) this.#oracle.clusterOf(pod);
      for (const { pods } of deployments) {
        const open = pods.filter(pod => pod.member !== null);
        if (open.length === 0) continue;
        this.write(random.pick(open)).catch(unexpected(context));
        if (random.chance(READ_RATE)) this.read(random.pick(open)).catch(unexpected(context));
      }
    }
  }

  /** The deployment may have the main one's writes so far or, if it restores a backup later, all of them. */
  allowCopy(deployment: Deployment, of: 'volumes' | 'backups'): void {
    this.#copies.set(
      deployment,
      of === 'volumes' ? this.counts.operations : Number.POSITIVE_INFINITY,
    );
  }

  /** Resolves to whether the write was acknowledged. */
  async write(pod: Pod): Promise<boolean> {
    const { root, member, container, deployment, node } = pod;
    const key = `${LEDGER_PREFIX}${deployment.namespace}/${++this.counts.operations}`;
    const sentAtMs = deployment.context.world.nowMs;
    const outcome = await root?.put(key, LEDGER_VALUE);
    if (outcome === undefined || 'error' in outcome) return false;
    const { response } = outcome;
    this.counts.acknowledged += 1;
    this.acknowledged.add(key);
    const cluster =
      deployment === this.#platform.main && this.#oracle.clusterWithId(response.header!.clusterId);
    if (!cluster) return true;
    const origin = { node, config: member!.config, startedAtMs: container!.startedAtMs };
    this.#oracle.acknowledged(cluster, {
      key,
      revision: response.header!.revision,
      sentAtMs,
      ...origin,
    });
    if (cluster.previous !== null) await this.read(pod);
    return true;
  }

  /** Resolves to whether the read succeeded. */
  async read(pod: Pod): Promise<boolean> {
    const cluster = pod.deployment === this.#platform.main ? this.#oracle.clusterOf(pod) : null;
    const check = cluster && this.#oracle.beginRead(cluster, pod.node);
    const outcome = await pod.root?.range(LEDGER_PREFIX, { keysOnly: true });
    if (outcome === undefined || 'error' in outcome) return false;
    const { response } = outcome;
    const found = new Map(response.kvs.map(kv => [textOf(kv.key), kv.modRevision]));
    const foreign = [...found.keys()].find(key => !this.#belongsTo(pod.deployment, key));
    this.#platform.context.judge.check('ownData', pod.node, foreign === undefined, () => {
      return `${pod.name} serves ${foreign}`;
    });
    if (cluster === this.#oracle.clusterWithId(response.header!.clusterId)) check?.(found);
    return true;
  }

  #belongsTo(deployment: Deployment, key: string): boolean {
    const [namespace, number] = key.slice(LEDGER_PREFIX.length).split('/');
    if (namespace === deployment.namespace) return true;
    const copiedUpTo = this.#copies.get(deployment) ?? 0;
    // A restore at other addresses may take the backup of an earlier test.
    if (copiedUpTo === Number.POSITIVE_INFINITY) return true;
    return namespace === this.#platform.main.namespace && Number(number) <= copiedUpTo;
  }
}
