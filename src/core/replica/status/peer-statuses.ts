// The status of every member, from which each computes the cluster's health. It goes over the peer links and not through the log, so it needs no
// quorum. Nothing is sent unless somebody calls all().

import type { Clock, Timer } from '../../base/clock.ts';
import type {
  LinkStatus,
  MemberRole,
  MemberStatus,
  ProcessStatus,
  ReceivedStatus,
  ServiceStatus,
  StatusScope,
} from '../../base/member-status.ts';
import { VERSION } from '../../base/version.ts';
import type { Message } from '../../engine/raft/messages.ts';
import { NO_NODE, type NodeId } from '../../engine/raft/types.ts';
import type { PeerLink, Transport } from '../../engine/wire/transport.ts';
import type { NodeReport } from '../replica.ts';
import { Piggyback } from './piggyback.ts';
import { ProgressCheck } from './progress-check.ts';
import {
  decodeStatusMessage,
  encodeStatusMessage,
  isStatusMessage,
  type StatusMessage,
} from './status-message.ts';
import { summaryOf } from './summary.ts';

export interface StatusParts {
  readonly id: NodeId;
  readonly clock: Clock;
  readonly transport: Transport;
  /** Whether the state machine runs in another thread. */
  readonly hasThread?: boolean;
  report(): NodeReport;
}

const ASK_INTERVAL_MS = 500;
/** With more peers, only the leader is asked. It asks all, because guests have no links to each other. */
const DIRECT_PEERS_MAX = 9;
/** The last status of a member that has gone is shown for this long. */
const KEEP_MS = 3_600_000;
const STATUSES_MAX = 1024;
/** The leader waits this long for the answers to a periodic request, and then sends them on. */
const SHARE_AFTER_MS = 500;
/** A member asks for itself if the leader's status is older, which means that the leader has missed a round. */
const SHARED_MS = 5800;
/** A member that shows the console asks the leader more often than this, and needs no summary. */
const WATCHING_MS = 2000;

export class PeerStatuses {
  readonly #parts: StatusParts;
  readonly #received = new Map<NodeId, { readonly status: MemberStatus; readonly at: number }>();
  #describe: (report: NodeReport) => Partial<ProcessStatus> = () => ({});
  #service: ServiceStatus = { problems: [], lastBackupAt: null };
  readonly #progress: ProgressCheck;
  #askedAt = Number.NEGATIVE_INFINITY;
  /** The peers that have asked for all statuses since the last periodic round, with the time. */
  readonly #watchers = new Map<NodeId, number>();
  #shareTimer: Timer | null = null;
  readonly #piggyback: Piggyback;

  constructor(parts: StatusParts) {
    this.#parts = parts;
    this.#progress = new ProgressCheck(parts.hasThread);
    this.#piggyback = new Piggyback(parts.transport, parts.clock);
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
      send: messages => this.#piggyback.send(messages),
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
    const { problems: own = [], lastBackupAt = null, ...process } = this.#describe(report);
    const waitsForStore = own.some(
      ({ name, impact }) => name === 'JOURNAL_FAILING' && impact === 'impaired',
    );
    // These problems already say why nothing is applied.
    const isExplained = (name: string) =>
      waitsForStore ||
      (name === 'MEMBER_LAGGING' &&
        this.#service.problems.some(one => one.name === 'MACHINE_STALLED'));
    const stalls = this.#progress
      .problems(report, clock.now())
      .filter(({ name }) => !isExplained(name));
    const problems = [...own, ...stalls.filter(({ name }) => own.every(one => one.name !== name))];
    return {
      name: `node ${id}`,
      version: VERSION,
      uptimeMs: 0,
      memoryBytes: 0,
      memoryLimitBytes: null,
      diskBytes: null,
      diskLimitBytes: null,
      ...process,
      ...this.#service,
      lastBackupAt: this.#service.lastBackupAt ?? lastBackupAt,
      problems: [...problems, ...this.#service.problems],
      id,
      role: roleOf(report),
      leader: isRunning ? leader : NO_NODE,
      term: currentTerm,
      commitIndex,
      appliedIndex,
      links: isRunning ? report.links.map(link => linkStatus(link, clock.now())) : [],
      ...(clock.wall && { time: Math.round(clock.wall()) }),
    };
  }

  /**
   * Returns the local status first, then the last one of each other member, and asks for newer ones in the scope.
   *
   * @param service Is part of the local status from now on.
   */
  all(scope: StatusScope = 'cluster', service = this.#service): ReceivedStatus[] {
    this.#service = service;
    const status = this.local();
    const now = this.#parts.clock.now();
    for (const [peer, { at }] of this.#received)
      if (now - at > KEEP_MS) this.#received.delete(peer);
    if (scope === 'cluster') this.#ask(status);
    else if (scope === 'periodic') this.#keepCurrent(status);
    const others = [...this.#received.values()].map(one => ({
      status: one.status,
      ageMs: Math.round(now - one.at),
    }));
    return [{ status, ageMs: 0 }, ...others];
  }

  stop(): void {
    this.#piggyback.stop();
    this.#shareTimer?.cancel();
  }

  /** The leader asks every member and shares the answers, so the number of messages is linear in that of the members. */
  #keepCurrent(local: MemberStatus): void {
    const { clock } = this.#parts;
    const leader = this.#received.get(local.leader);
    // A leader of another release may share nothing.
    if (leader?.status.version === VERSION && clock.now() - leader.at < SHARED_MS) return;
    const isLeader = local.leader === local.id;
    this.#ask(local, isLeader);
    if (!isLeader || local.links.length === 0) return;
    this.#shareTimer?.cancel();
    this.#shareTimer = clock.after(SHARE_AFTER_MS, () => this.#share());
  }

  #share(): void {
    const { id, clock } = this.#parts;
    const known = this.#toSend('none').filter(({ ageMs }) => ageMs < SHARED_MS);
    const peers = linkedPeers(known[0]!.status);
    const statuses = peers.length > DIRECT_PEERS_MAX ? summaryOf(known) : known;
    const message = encodeStatusMessage(id, id, { statuses });
    const isIdle = (peer: NodeId) =>
      clock.now() - (this.#watchers.get(peer) ?? -Infinity) > WATCHING_MS;
    const receivers = peers.length > DIRECT_PEERS_MAX ? peers.filter(isIdle) : peers;
    this.#piggyback.hold(receivers.map(to => ({ ...message, to })));
    this.#watchers.clear();
  }

  #toSend(scope: StatusScope): ReceivedStatus[] {
    return this.all(scope).map(({ status, ageMs }) => ({ status, ageMs }));
  }

  #ask(local: MemberStatus, withHeartbeat = false): void {
    const { id, leader } = local;
    const { clock } = this.#parts;
    if (clock.now() - this.#askedAt < ASK_INTERVAL_MS) return;
    this.#askedAt = clock.now();
    const peers = linkedPeers(local);
    const asked = peers.length > DIRECT_PEERS_MAX && peers.includes(leader) ? [leader] : peers;
    if (asked.length === 0) return;
    this.#send(
      asked.map(to => encodeStatusMessage(id, to, { ask: to === leader ? 'all' : 'own' })),
      withHeartbeat,
    );
  }

  #send(messages: readonly Message[], withHeartbeat: boolean): void {
    if (withHeartbeat) this.#piggyback.hold(messages);
    else this.#parts.transport.send(messages);
  }

  /** Returns the other messages. */
  #receive(messages: readonly Message[]): Message[] {
    for (const message of messages.filter(isStatusMessage)) {
      const content = decodeStatusMessage(message);
      const withHeartbeat = messages.some(
        one => one.kind === 'append' && one.from === message.from,
      );
      if (content !== null) this.#handle(message.from, content, withHeartbeat);
    }
    return messages.filter(message => !isStatusMessage(message));
  }

  #handle(from: NodeId, content: StatusMessage, withHeartbeat: boolean): void {
    const { id } = this.#parts;
    if ('statuses' in content) {
      for (const received of content.statuses) this.#keep(received);
      return;
    }
    const isAll = content.ask === 'all';
    if (isAll) this.#watchers.set(from, this.#parts.clock.now());
    const statuses = isAll ? this.#toSend('cluster') : [{ status: this.local(), ageMs: 0 }];
    this.#send([encodeStatusMessage(id, from, { statuses })], withHeartbeat);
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

function linkedPeers({ links }: MemberStatus): NodeId[] {
  return links.filter(({ state }) => state !== 'down').map(({ to }) => to);
}
