// The status of every member, for the console. It goes over the peer links and not through the log, so it needs no
// quorum. Nothing is sent unless somebody calls all().

import type { Clock } from '../../base/clock.ts';
import type {
  LinkStatus,
  MemberRole,
  MemberStatus,
  ProcessStatus,
  ReceivedStatus,
  StatusScope,
} from '../../base/member-status.ts';
import { VERSION } from '../../base/version.ts';
import type { Message } from '../../raft/messages.ts';
import { NO_NODE, type NodeId } from '../../raft/types.ts';
import type { PeerLink, Transport } from '../../transport/transport.ts';
import type { NodeReport } from '../replica.ts';
import {
  decodeStatusMessage,
  encodeStatusMessage,
  isStatusMessage,
  type StatusMessage,
} from './status-message.ts';

export interface StatusParts {
  readonly id: NodeId;
  readonly clock: Clock;
  readonly transport: Transport;
  report(): NodeReport;
  /** Whether the peer's release knows status messages. */
  canAnswer(peer: NodeId): boolean;
}

const ASK_INTERVAL_MS = 500;
/** With more peers, only the leader is asked. It asks all, because guests have no links to each other. */
const DIRECT_PEERS_MAX = 9;
/** The last status of a member that has gone is shown for this long. */
const KEEP_MS = 3_600_000;
const STATUSES_MAX = 1024;

export class PeerStatuses {
  readonly #parts: StatusParts;
  readonly #received = new Map<NodeId, { readonly status: MemberStatus; readonly at: number }>();
  #describe: (report: NodeReport) => Partial<ProcessStatus> = () => ({});
  readonly #askedAt = { cluster: Number.NEGATIVE_INFINITY, leader: Number.NEGATIVE_INFINITY };

  constructor(parts: StatusParts) {
    this.#parts = parts;
  }

  /** The transport for the driver, which does not see status messages. */
  get transport(): Transport {
    const { transport } = this.#parts;
    return {
      start: events =>
        transport.start({
          ...events,
          receive: messages => {
            const rest = messages.some(isStatusMessage) ? this.#receive(messages) : messages;
            if (rest.length > 0) events.receive(rest);
          },
        }),
      setPeers: peers => transport.setPeers(peers),
      send: messages => transport.send(messages),
      isUp: peer => transport.isUp(peer),
      links: () => transport.links(),
      close: () => transport.close(),
    };
  }

  /** Sets the function that supplies the facts about this process. */
  describe(describe: (report: NodeReport) => Partial<ProcessStatus>): void {
    this.#describe = describe;
  }

  local(): MemberStatus {
    const { id, clock } = this.#parts;
    const report = this.#parts.report();
    const { leader, currentTerm, commitIndex, appliedIndex } = report.raft;
    const isRunning = report.state === 'running';
    return {
      name: `node ${id}`,
      version: VERSION,
      uptimeMs: 0,
      memoryBytes: 0,
      memoryLimitBytes: null,
      diskBytes: null,
      diskLimitBytes: null,
      lastBackupAt: null,
      problems: [],
      ...this.#describe(report),
      id,
      role: roleOf(report),
      leader: isRunning ? leader : NO_NODE,
      term: currentTerm,
      commitIndex,
      appliedIndex,
      links: isRunning ? report.links.map(link => linkStatus(link, clock.now())) : [],
    };
  }

  /** Returns the local status first, then the last one of each other member, and asks for newer ones in the scope. */
  all(scope: StatusScope = 'cluster'): ReceivedStatus[] {
    const status = this.local();
    const now = this.#parts.clock.now();
    if (now - this.#askedAt[scope] >= ASK_INTERVAL_MS) this.#ask(status, scope);
    const others = [...this.#received.values()].map(one => ({
      status: one.status,
      ageMs: Math.round(now - one.at),
    }));
    const olderPeers = status.links
      .filter(({ to, state }) => state !== 'down' && !this.#parts.canAnswer(to))
      .map(({ to }) => to);
    return [{ status, ageMs: 0, olderPeers }, ...others];
  }

  #ask({ id, leader, links }: MemberStatus, scope: StatusScope): void {
    const { clock, transport, canAnswer } = this.#parts;
    this.#askedAt[scope] = clock.now();
    for (const [peer, { at }] of this.#received)
      if (clock.now() - at > KEEP_MS) this.#received.delete(peer);
    const peers = links.filter(({ to, state }) => state !== 'down' && canAnswer(to));
    const isRelayed = peers.length > DIRECT_PEERS_MAX && peers.some(({ to }) => to === leader);
    const isAsked = (peer: NodeId) => peer === leader || (scope === 'cluster' && !isRelayed);
    const asked = peers.map(({ to }) => to).filter(isAsked);
    const ofLeader = scope === 'cluster' ? 'all' : 'own';
    if (asked.length === 0) return;
    transport.send(
      asked.map(to => encodeStatusMessage(id, to, { ask: to === leader ? ofLeader : 'own' })),
    );
  }

  /** Returns the other messages. */
  #receive(messages: readonly Message[]): Message[] {
    for (const message of messages.filter(isStatusMessage)) {
      const content = decodeStatusMessage(message);
      if (content !== null) this.#handle(message.from, content);
    }
    return messages.filter(message => !isStatusMessage(message));
  }

  #handle(from: NodeId, content: StatusMessage): void {
    const { id, transport } = this.#parts;
    if ('statuses' in content) {
      for (const received of content.statuses) this.#keep(received);
      return;
    }
    const known = content.ask === 'all' ? this.all() : [{ status: this.local(), ageMs: 0 }];
    const statuses = known.map(({ status, ageMs }) => ({ status, ageMs }));
    transport.send([encodeStatusMessage(id, from, { statuses })]);
  }

  #keep({ status, ageMs }: ReceivedStatus): void {
    const at = this.#parts.clock.now() - ageMs;
    const known = this.#received.get(status.id);
    if (status.id === this.#parts.id || (known !== undefined && known.at > at)) return;
    // The order of the map is that of arrival, so the first entry is the oldest.
    this.#received.delete(status.id);
    this.#received.set(status.id, { status, at });
    if (this.#received.size > STATUSES_MAX)
      this.#received.delete(this.#received.keys().next().value!);
  }
}

function roleOf({ raft: { id, role, config } }: NodeReport): MemberRole {
  if (role === 'leader') return role;
  if (config.learners.includes(id)) return 'learner';
  return role === 'follower' ? role : 'candidate';
}

function linkStatus(link: PeerLink, now: number): LinkStatus {
  const { id: to, dialProblem, roundTripMs } = link;
  const ageMs = Math.round(now - link.since);
  if (link.state !== 'connected')
    return { to, state: 'down', problem: link.problem, roundTripMs: null, ageMs };
  const state = dialProblem === undefined ? 'up' : 'reversed';
  return { to, state, problem: dialProblem ?? null, roundTripMs, ageMs };
}
