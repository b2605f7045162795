// Keeps one model for each cluster of each deployment, and feeds it the commands that the members apply.

import type { Entry } from '../../../../../core/engine/raft/types.ts';
import { BackendError } from '../../../../../etcd/kv/backend/backend.ts';
import type { CommandResult } from '../../../../../etcd/kv/commands/command.ts';
import type { Endpoint } from '../../../host/calls/connection.ts';
import type { Judge } from '../../../oracles/judge.ts';
import { ClusterModel } from './cluster-model.ts';
import { checkRestored } from './restored.ts';

export class Models {
  readonly #judge: Judge;
  readonly #models = new Map<string, ClusterModel>();
  /** The clusters whose history may have forked. */
  readonly #excused = new Set<number>();
  /** The clusters in which a member has applied a command. */
  readonly #begun = new Set<number>();
  /** The clusters whose models lack some of their states. */
  readonly #incomplete = new Set<number>();

  constructor(judge: Judge) {
    this.#judge = judge;
  }

  of(endpoint: Endpoint): ClusterModel | null {
    if (this.#excused.has(endpoint.member.membership.cluster)) return null;
    return this.#models.get(keyOf(endpoint)) ?? null;
  }

  excuse(cluster: number): void {
    this.#excused.add(cluster);
  }

  observe(endpoint: Endpoint): void {
    const { kv } = endpoint.member;
    const apply = kv.apply.bind(kv);
    const resume = kv.resume.bind(kv);
    const commit = kv.commit.bind(kv);
    let batch: readonly Entry[] = [];
    let model: ClusterModel | null = null;
    const checked = (results: CommandResult[] | null): CommandResult[] | null => {
      if (results === null || model !== this.of(endpoint)) return results;
      for (const [i, entry] of batch.entries())
        model?.checkResult(endpoint.process.node, entry, results[i]!);
      return results;
    };
    kv.apply = (commands, awaited) => {
      batch = commands as readonly Entry[];
      model = this.#modelToExtend(endpoint);
      for (const entry of batch) model?.apply(entry);
      return checked(apply(commands, awaited));
    };
    kv.resume = () => checked(resume());
    kv.commit = (last, names) => {
      if (model !== null && kv.applied.index <= model.index)
        model.index = Math.max(model.index, last.index);
      commit(last, names);
    };
  }

  /** A model begins from the store of the first member that applies a command, and again if it has missed entries. */
  #modelToExtend(endpoint: Endpoint): ClusterModel | null {
    const { member, process } = endpoint;
    const known = this.#models.get(keyOf(endpoint));
    const { cluster } = member.membership;
    if (cluster === 0 || this.#excused.has(cluster) || process.isDead) return null;
    if (known !== undefined && member.kv.applied.index <= known.index) return known;
    if (known !== undefined) {
      this.#judge.mark('model restarted');
      this.#incomplete.add(cluster);
    }
    const isFirst = !this.#begun.has(cluster);
    this.#begun.add(cluster);
    this.#models.delete(keyOf(endpoint));
    try {
      const model = new ClusterModel(process.world, this.#judge, member);
      this.#models.set(keyOf(endpoint), model);
      if (isFirst) this.#compareWithPredecessor(endpoint, model);
    } catch (error) {
      // The store is damaged, which its member has to find by itself.
      if (!(error instanceof BackendError)) throw error;
      this.#incomplete.add(cluster);
    }
    return this.of(endpoint);
  }

  #compareWithPredecessor({ member, process }: Endpoint, model: ClusterModel): void {
    const { cluster, origin, predecessors: [source] = [] } = member.membership.committedVersion();
    // A recovered cluster continues its member's log. It has an origin, or still replays the entries of its predecessor.
    if (origin !== null || cluster !== member.membership.cluster) return;
    if (source?.position === undefined) return;
    if (this.#excused.has(source.cluster) || this.#incomplete.has(source.cluster))
      return this.#judge.mark('restore not compared');
    const predecessors = [...this.#models]
      .filter(([key]) => key.endsWith(` ${source.cluster}`))
      .map(([, one]) => one);
    const backup = { predecessors, revision: source.position };
    checkRestored(this.#judge, process.node, model.state, backup);
  }
}

function keyOf({ deployment, member }: Endpoint): string {
  return `${deployment} ${member.membership.cluster}`;
}
