// Rule `reachability`: probes the client ports of the other launchers, and records in the roster which ones this node can't reach.

import type { Clock } from '../../../core/base/clock.ts';
import type { NodeId } from '../../../core/engine/raft/types.ts';
import { formatAddress, hostOf } from '../../../core/transport/address.ts';
import type { Candidate } from '../../node/parts/application-port.ts';
import { type Address, type Roster, reporting } from '../decisions/roster.ts';
import type { RunNode, RunState } from '../state/run-state.ts';
import type { LauncherPort } from './route.ts';

export interface PortChecksParts {
  readonly node: RunNode;
  readonly state: RunState;
  readonly own: Address;
  readonly clock: Clock;
  readonly signal: AbortSignal;
  /** Resolves to the reason why no connection can be made, or to null. */
  probe(other: LauncherPort): Promise<string | null>;
}

interface Check {
  isRunning: boolean;
  dueAt: number;
  failures: number;
  /** The end of the launcher's request for the election, as of the last failure. */
  endsAt: number;
  problem: string;
}

const PAUSE_MS = { afterSuccess: 10_000, afterFailure: 1000 };
const FAILURES_MIN = 3;
const UNCHECKED: Check = { isRunning: false, dueAt: 0, failures: 0, endsAt: 0, problem: '' };

export class PortChecks {
  /** Whether each port was decided at the last run(), and the roster had the results. */
  isRecorded = false;
  readonly #parts: PortChecksParts;
  readonly #checks = new Map<NodeId, Check>();
  #isRecording = false;
  /** Another launcher can't reach this one. */
  #isMissed = false;

  constructor(parts: PortChecksParts) {
    this.#parts = parts;
  }

  portOf(node: NodeId, { host, port }: Address): LauncherPort {
    const member = this.#parts.node.members.list().find(({ id }) => id === node);
    // A member that was just removed may still serve.
    const peerHost = member === undefined ? host : hostOf(member.address);
    return { node, host, port, peerHost };
  }

  /** Null unless that launcher runs, and its port can't be reached. */
  problemWith(node: NodeId): string | null {
    const check = this.#checks.get(node);
    return check !== undefined && check.failures >= FAILURES_MIN ? check.problem : null;
  }

  run(roster: Roster, queue: readonly Candidate[]): void {
    const { node, clock } = this.#parts;
    const { serving, launchers } = roster;
    const wasMissed = this.#isMissed;
    this.#isMissed = queue.some(one => launchers[one.node]?.unreached?.includes(node.id));
    if (this.#isMissed && !wasMissed) this.#makeDue();
    let isDecided = true;
    for (const { node: id, endsAt } of queue) {
      const address = serving?.node === id ? serving : launchers[id]?.address;
      if (id === node.id || address === undefined) continue;
      const check = this.#checks.get(id) ?? { ...UNCHECKED };
      this.#checks.set(id, check);
      if (!check.isRunning && clock.now() >= check.dueAt)
        void this.#probe(this.portOf(id, address), check, endsAt);
      isDecided &&= check.failures === 0 ? !check.isRunning : check.failures >= FAILURES_MIN;
    }
    this.isRecorded = isDecided && this.#record(roster);
  }

  async #probe(other: LauncherPort, check: Check, endsAt: number): Promise<void> {
    const { node, clock, probe } = this.#parts;
    check.isRunning = true;
    const reason = await probe(other);
    check.isRunning = false;
    if (reason !== null && check.failures === 0) this.#makeDue();
    check.dueAt = clock.now() + (reason === null ? PAUSE_MS.afterSuccess : PAUSE_MS.afterFailure);
    if (reason === null) check.failures = 0;
    // A launcher that no longer renews its request is frozen or lost, and the election replaces it.
    else if (check.failures === 0 || check.endsAt !== endsAt) {
      const name = node.applicationPort.nameOf(other.node);
      check.failures += 1;
      check.endsAt = endsAt;
      check.problem = `It can't connect to ${name} at ${formatAddress(other)}: ${reason}.`;
    }
  }

  /** One firewall often blocks all ports. A report of only the first would move the application for nothing. */
  #makeDue(): void {
    for (const check of this.#checks.values()) if (check.failures === 0) check.dueAt = 0;
  }

  /** Returns true if the roster has the results already. */
  #record({ launchers }: Roster): boolean {
    const { node, state, own, signal } = this.#parts;
    const record = launchers[node.id];
    const unreached = [...this.#checks.keys()].filter(id => this.problemWith(id) !== null);
    if (record?.address !== undefined && `${record.unreached}` === `${unreached}`) return true;
    if (record === undefined || this.#isRecording) return false;
    this.#isRecording = true;
    const done = () => (this.#isRecording = false);
    state.change(reporting(node.id, own, unreached), signal).then(done, done);
    return false;
  }
}
