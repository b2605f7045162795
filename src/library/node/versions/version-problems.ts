// The problems of a cluster whose nodes run different versions of the state machine. Neither stops a node: a rollback
// with an unchanged snapshot works, and a new version may change its results on purpose. Once all nodes have the same
// version, the divergence check compares them again.

import type { Clock } from '../../../core/base/clock.ts';
import type { LocalProblem } from '../../../core/base/member-status.ts';
import type { NodeId } from '../../../core/engine/raft/types.ts';
import { localProblem } from '../../../shared/health/problems.ts';
import type { NewerState } from '../tables/state-version.ts';

/** After a rollback of all nodes none can be compared with a correct one, so the problem stays for this long. */
const NEWER_STATE_MS = 24 * 3_600_000;

export interface VersionProblemsHost {
  /** The version of this node's state machine. */
  readonly version: number;
  readonly clock: Clock;
  warn(text: string): void;
  /** The version of each member; null if they are unknown. */
  versions(): ReadonlyMap<NodeId, number> | null;
}

export class VersionProblems {
  readonly #host: VersionProblemsHost;
  #newerState: { readonly detail: string; readonly untilMs: number } | null = null;
  readonly #differences = new Map<NodeId, { readonly version: number; readonly detail: string }>();

  constructor(host: VersionProblemsHost) {
    this.#host = host;
  }

  /** Called whenever a snapshot has replaced the state. */
  restored(newer: NewerState | null): void {
    this.#newerState = null;
    if (newer === null) return;
    const { version, clock, warn } = this.#host;
    const detail = `This node has version ${version} of the state machine, and its state comes from a snapshot of version ${newer.version}.`;
    this.#newerState = { detail, untilMs: clock.now() + (newer.isInherited ? 0 : NEWER_STATE_MS) };
    if (newer.isInherited) return;
    warn(
      `restored a snapshot of version ${newer.version} of the state machine into version ${version}. If the snapshot's shape has changed, this node's state is wrong. Declare snapshotReadableFrom in the newer version.`,
    );
  }

  /** Reports the first difference from each node and version. */
  answersDiffer(node: NodeId, version: number, what: () => string): void {
    if (this.#differences.get(node)?.version === version) return;
    const detail = `Node ${node}, with version ${version} of the state machine, answered ${what()} differently than this node with version ${this.#host.version}.`;
    this.#differences.set(node, { version, detail });
    this.#host.warn(`${detail} Unless the change is intended, compare the states of the nodes.`);
  }

  get problems(): LocalProblem[] {
    if (this.#newerState === null && this.#differences.size === 0) return [];
    const { version: own, clock } = this.#host;
    const versions = this.#host.versions() ?? new Map<NodeId, number>();
    const state = this.#newerState;
    const mayMatter =
      state !== null && (clock.now() < state.untilMs || [...versions.values()].some(v => v > own));
    const differing = [...this.#differences].find(([id, one]) => versions.get(id) === one.version);
    return [
      ...localProblem('STATE_FROM_NEWER_VERSION', mayMatter && state.detail),
      ...localProblem('VERSIONS_DISAGREE', differing?.[1].detail),
    ];
  }
}
