// A replica in a thread of its own: what the node in the other thread asks of it, and hears.

import type { CreateCalendar } from '../../duties/schedules/calendar.ts';
import type { ConfigChange, Configuration, LogIndex, NodeId, SessionId } from '../../raft/types.ts';
import type { ProposalSink, ReadSink } from '../../replica/driver/driver-types.ts';
import type { MemberChange } from '../../replica/members/changes.ts';
import type { AddOptions } from '../../replica/members/members.ts';
import { type NodeReport, Replica, type ReplicaParts } from '../../replica/replica.ts';
import type { Leading } from '../calls/typed-driver.ts';
import type { NodeCalls, Questions, ReplicaCalls, Reply } from './calls.ts';
import { DistantMachine } from './distant-machine.ts';
import type { Glance } from './glance.ts';
import { LentContent } from './lent-content.ts';
import type { Line } from './line.ts';
import { Outlook } from './outlook.ts';

/** For how much of an election timeout the other thread may go by what it was shown last. */
const SHOWN_PART = 0.25;
/** In one message; the other thread does them in pieces. */
const APPLY_ENTRIES_MAX = 2048;

export class ServedReplica extends LentContent implements ReplicaCalls {
  readonly questions: Questions;
  readonly #glance: Glance;
  readonly #parts: ReplicaParts;
  readonly #replica: Replica;
  readonly #outlook: Outlook;
  /** Resolves when the files are closed after kill(). */
  #killing: Promise<void> | null = null;

  constructor(
    line: Line<NodeCalls>,
    glance: Glance,
    parts: ReplicaParts,
    createCalendar: CreateCalendar,
  ) {
    super();
    this.#glance = glance;
    this.#parts = parts;
    this.#outlook = new Outlook({ ...parts, createCalendar });
    const machine = new DistantMachine(line, this, (last, names) => {
      this.#outlook.restored(last, names, index => this.#replica.driver.entryAt(index));
    });
    const limits = { ...parts.driver.limits, applyEntriesMax: APPLY_ENTRIES_MAX };
    const driver = { ...parts.driver, limits };
    this.#replica = new Replica({ ...parts, driver }, machine, {
      committed: entries => this.#outlook.committed(entries),
      leaderChanged: (leader, term) => {
        this.#show();
        line.tell('leaderChanged', leader, term);
      },
      joined: index => line.tell('joined', index),
      restored: meta => line.tell('restored', meta),
      stopped: error => {
        this.#outlook.stop();
        this.#show();
        line.tell('stopped', error, this.#lastReport());
      },
    });
    void this.#replica.driver.closed.then(async error => {
      await this.#killing;
      line.tell('ended', error);
    });
    const { membership } = this.#replica;
    this.questions = {
      report: () => ({ ...this.#replica.report(), error: null }),
      cluster: () => membership.cluster,
      members: () => membership.members.list(),
      entryAt: index => this.#replica.driver.entryAt(index),
    };
  }

  async start(): Promise<NodeReport> {
    await this.#replica.start();
    const { driver } = this.#replica;
    const teller: Leading = {
      get isLeader() {
        return driver.isLeader;
      },
      get term() {
        return driver.term;
      },
      propose: data => driver.tell(data),
    };
    this.#outlook.begin(teller);
    this.#goOnShowing();
    return this.questions.report();
  }

  keptAnswers(): string {
    return this.#replica.keptAnswers;
  }

  keepAnswers(text: string): void {
    this.#replica.keepAnswers(text);
  }

  ready(): Promise<void> {
    return this.#replica.membership.ready;
  }

  propose(data: Uint8Array, timeoutMs: number | undefined): Promise<Reply> {
    return answer(sink => this.#replica.driver.propose(data, sink, timeoutMs));
  }

  proposeInSession(session: SessionId, sequence: number, data: Uint8Array): Promise<Reply> {
    const { driver } = this.#replica;
    return answer(sink => driver.proposeInSession(session, sequence, data, sink));
  }

  openSession(): Promise<Reply> {
    return answer(sink => this.#replica.driver.openSession(sink));
  }

  closeSession(session: SessionId): Promise<Reply> {
    return answer(sink => this.#replica.driver.closeSession(session, sink));
  }

  read(timeoutMs: number | undefined): Promise<void> {
    return done(sink => this.#replica.driver.read(sink, timeoutMs));
  }

  whenApplied(index: LogIndex): Promise<void> {
    return done(sink => this.#replica.driver.whenApplied(index, sink));
  }

  changeMembership(
    changes: readonly ConfigChange[],
    data: Uint8Array,
    expectedConfigIndex: LogIndex,
  ): Promise<Reply> {
    const { driver } = this.#replica;
    return answer(sink => driver.changeMembership(changes, data, expectedConfigIndex, sink));
  }

  async campaign(): Promise<void> {
    this.#replica.driver.campaign();
  }

  transferLeadership(to: NodeId): Promise<void> {
    return done(sink => this.#replica.driver.transferLeadership(to, sink));
  }

  changeMembers(changes: readonly MemberChange[]): Promise<Configuration> {
    return this.#replica.membership.change(changes);
  }

  addMember(id: NodeId, options: AddOptions): Promise<void> {
    return this.#replica.membership.members.add(id, options);
  }

  replaceMember(id: NodeId, options: AddOptions): Promise<void> {
    return this.#replica.membership.members.replace(id, options);
  }

  removeMember(id: NodeId): Promise<void> {
    return this.#replica.membership.members.remove(id);
  }

  moveMember(id: NodeId, address: string): Promise<void> {
    return this.#replica.membership.members.move(id, address);
  }

  close(): Promise<void> {
    return this.#replica.close();
  }

  stop(): Promise<void> {
    return this.#replica.driver.stop();
  }

  kill(): Promise<void> {
    this.#killing = this.#replica.kill();
    return this.#killing;
  }

  #lastReport() {
    try {
      return this.questions.report();
    } catch {
      // It never ran.
      return null;
    }
  }

  #goOnShowing(): void {
    const { clock, driver } = this.#parts;
    this.#show();
    if (this.#replica.report().state !== 'running') return;
    clock.after(driver.tickMs, () => this.#goOnShowing());
  }

  #show(): void {
    const { raft, tickMs } = this.#parts.driver;
    const { driver, membership } = this.#replica;
    const aheadMs = raft.electionTicks * tickMs * SHOWN_PART;
    const { leader, term } = driver;
    const leadsForMs = driver.leadsFor(aheadMs) ? aheadMs : 0;
    this.#glance.show({
      leader,
      term,
      hasPlace: membership.waitsFor === null,
      compares: membership.compares,
      leadsForMs,
    });
  }
}

function answer(ask: (sink: ProposalSink) => void): Promise<Reply> {
  return new Promise((resolve, failed) => {
    ask({ applied: (result, index, term) => resolve([result, index, term]), failed });
  });
}

function done(ask: (sink: ReadSink) => void): Promise<void> {
  return new Promise((ready, failed) => ask({ ready, failed }));
}
