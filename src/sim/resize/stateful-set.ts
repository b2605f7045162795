// Kubernetes around the pods: the StatefulSet controller with `podManagementPolicy: Parallel`, the kubelet with its
// probes and restarts, volumes that are kept, and the chart's hook.

import type { NodeId } from '../../raft/types.ts';
import type { Replica } from '../../replica/replica.ts';
import { SimDisk } from '../environment/sim-disk.ts';
import { Prng } from '../time/prng.ts';
import { podAddress, podIds, ServerPod, type ServerPodParts } from './server-pod.ts';

const SYNC_MS = 250;
const TERMINATION_MS_MAX = 1500;
const RESTART_MS_MAX = 3000;
/** A process that fails its liveness probe for this long is restarted. */
const LIVENESS_MS = 30_000;

export class StatefulSet {
  /** Also the length of the list in the pod template. */
  replicas = 0;
  readonly pods = new Map<NodeId, ServerPod>();
  readonly #parts: ServerPodParts;
  readonly #seed: number;
  readonly #volumes = new Map<NodeId, SimDisk>();
  readonly #terminating = new Set<ServerPod>();

  constructor(seed: number, parts: ServerPodParts) {
    this.#seed = seed;
    this.#parts = parts;
    this.#sync();
  }

  get isRolledOut(): boolean {
    const isDone = (pod: ServerPod) =>
      pod.replicas === this.replicas && pod.isReady && !this.#terminating.has(pod);
    return this.pods.size === this.replicas && [...this.pods.values()].every(isDone);
  }

  /** The running pod that leads in the highest term. */
  get leader(): ServerPod | undefined {
    const leaders = [...this.pods.values()].filter(({ replica }) => replica?.driver.isLeader);
    return leaders.sort((a, b) => b.replica!.driver.term - a.replica!.driver.term)[0];
  }

  /** Kills the process, which the kubelet then restarts with the same list. */
  crash(pod: ServerPod): void {
    if (!pod.isRunning) return;
    pod.kill();
    this.#startLater(pod);
  }

  /** Deletes a pod and its volume at once. */
  deleteWithVolume(pod: ServerPod): void {
    pod.kill();
    this.pods.delete(pod.id);
    this.#volumes.delete(pod.id);
  }

  /**
   * Takes the next step of `kontiki member scale-down`, which keeps the first pods. Calls `done` if no step is left. A
   * step that fails is taken again by the next call, as by the next attempt of the Job.
   */
  scaleDown(keep: number, done: () => void): void {
    const { leader } = this;
    leader?.enter(replica => {
      const ready = () =>
        void this.#scaleDown(leader, replica, keep).then(
          isDone => isDone && done(),
          () => {},
        );
      replica.driver.read({ ready, failed() {} });
    });
  }

  async #scaleDown(
    leader: ServerPod,
    { membership, driver }: Replica,
    keep: number,
  ): Promise<boolean> {
    const { checker } = this.#parts;
    const known = podIds(keep).filter(id => id <= leader.replicas || checker.wasMember(id));
    await membership.keep(known.map(podAddress), known.length < keep);
    const { members, wishes, config } = membership.committedVersion();
    const leaving = [...members.keys(), ...wishes.keys()].filter(id => id > keep);
    if (leaving.length === 0) return true;
    const links = driver.report().links.filter(({ state }) => state === 'connected');
    const isUp = (id: NodeId) => id === leader.id || links.some(link => link.id === id);
    const kept = config.voters.filter(id => id <= keep);
    if (2 * kept.filter(isUp).length <= kept.length) return false;
    if (leader.id > keep) driver.transferLeadership(kept.find(isUp)!, { ready() {}, failed() {} });
    else await membership.members.remove(leaving.find(id => !isUp(id)) ?? Math.max(...leaving));
    return false;
  }

  #sync(): void {
    const { world } = this.#parts;
    world.after(SYNC_MS * 1000, 'check', null, () => this.#sync());
    for (const id of podIds(this.replicas)) if (!this.pods.has(id)) this.#create(id);
    for (const pod of this.pods.values()) {
      if (pod.id > this.replicas) this.#terminate(pod);
      pod.probe();
      if (world.nowMs - pod.liveAtMs > LIVENESS_MS) this.crash(pod);
    }
    for (const id of podIds(this.replicas).reverse()) {
      const pod = this.pods.get(id)!;
      if (pod.replicas !== this.replicas) this.#terminate(pod);
      if (!pod.isReady || this.#terminating.has(pod)) return;
    }
  }

  #create(id: NodeId): void {
    const { plan, world } = this.#parts;
    const chance = Prng.stream(this.#seed, 'volume', world.events);
    const volume = this.#volumes.get(id) ?? new SimDisk(podAddress(id), chance, plan.syncMs * 1000);
    this.#volumes.set(id, volume);
    const pod = new ServerPod(id, this.replicas, volume, this.#parts);
    this.pods.set(id, pod);
    this.#startLater(pod);
  }

  #startLater(pod: ServerPod): void {
    const { world, chance } = this.#parts;
    world.after(chance.between(100, RESTART_MS_MAX) * 1000, 'fault', null, () => {
      if (this.pods.get(pod.id) === pod && !this.#terminating.has(pod)) pod.start();
    });
  }

  #terminate(pod: ServerPod): void {
    const { world, chance } = this.#parts;
    if (this.#terminating.has(pod)) return;
    this.#terminating.add(pod);
    world.after(chance.below(TERMINATION_MS_MAX) * 1000, 'fault', null, () => {
      pod.kill();
      this.#terminating.delete(pod);
      this.pods.delete(pod.id);
    });
  }
}
