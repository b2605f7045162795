// The comparison of states on instance 1, without Raft, network or store. The test applies the log, and reports on
// behalf of the other members. By default node 2 leads, node 3 runs too, and the state of instance 1 is the number 1.

import { jsonCodec } from '../../../../src/core/base/json-codec.ts';
import { Agreement } from '../../../../src/library/instances/agreement/agreement.ts';
import type { Report } from '../../../../src/library/instances/agreement/decision.ts';
import type { AgreementCommand } from '../../../../src/library/instances/agreement/table.ts';
import { internalCommandOf } from '../../../../src/library/node/formats/envelope.ts';
import { refusalReply, resultReply } from '../../../../src/library/node/formats/reply.ts';
import { VirtualClock } from '../../../../src/verify/testing/virtual-clock.ts';

export const RESULT = resultReply(1, jsonCodec);
export const REFUSAL = refusalReply('no');

/** The report of another member. Its state equals that of instance 1, unless `state` is given. */
export type Other = Partial<Report> & { state?: number };
/** Reports whose state outranks any state of instance 1. */
export const WINNERS: Other[] = Array(2).fill({ state: 2, answered: 2 });

export class Member {
  readonly clock = new VirtualClock(1_000_000);
  state = 1;
  scanMs = 0;
  isMember = true;
  isRunning = true;
  hasAnnouncedTypes = true;
  saveOutcome = 'saved';
  /** The member from which instance 1 fetches a copy of the state. */
  copyFrom: number | undefined;
  /** The commands that instance 1 has proposed, and that are not applied yet. */
  readonly proposed: AgreementCommand[] = [];
  /** The other effects of instance 1, and the texts of its warnings and alarms. */
  readonly did: string[] = [];
  readonly texts: string[] = [];
  readonly machine = {
    applied: { index: 10, term: 1 },
    isSettled: true,
    version: 3,
    readableFrom: 2,
    lastCommandIndex: 0,
    hasher: { hashOf: (reply: Uint8Array) => reply.length },
    divergenceCheck: {
      replay: {
        forget: () => this.did.push('forget'),
        accept: (index: number) => this.did.push(`accept ${index}`),
      },
    },
    tables: {
      lastChangeIndex: null as number | null,
      types: {
        has: (node: number) => node === 1 && this.hasAnnouncedTypes,
        withoutMachine: [] as number[],
      },
    },
    state: {
      description: {} as { isAbsent?: boolean },
      codeChecksum: 77,
      scanOwnFields: () => {
        this.clock.skip(this.scanMs);
        return { parts: [['total', this.state]] };
      },
    },
  };
  readonly driver = {
    isLeader: false,
    leader: 2,
    term: 1,
    propose: (data: Uint8Array) => void this.proposed.push(Object(internalCommandOf(data)).order),
    transferLeadership: (to: number) => this.did.push(`transfer ${to}`),
  };
  readonly router = {
    inFlight: 0,
    commandsInFlight: 0,
    hasBacklog: false,
    advances: 0,
    advance: () => void this.router.advances++,
  };
  readonly node = {
    leader: 2,
    term: 1,
    firstIndex: 5,
    admittedAt: 5,
    isOnlyVoter: false,
    presentMembers: [2, 3],
    links: [2, 3],
    isLinkedTo: (id: number): boolean => this.node.links.includes(id),
    router: this.router,
    membership: { index: 5, members: new Set([1, 2, 3]), config: { voters: [1, 2, 3] } },
    replica: {
      driver: this.driver,
      control: { restrict: ({ copyFrom }: { copyFrom: number }) => (this.copyFrom = copyFrom) },
    },
  };
  readonly store = {
    standby: null as { leader: number; caller: object } | null,
    standbyServer: { versions: [] as number[] },
    replayUpTo: async (index: number) => void this.did.push(`replay ${index}`),
    checkpoints: {
      saveSoon: () => this.did.push('checkpoint'),
      captureOwn: async () => this.state,
      saveOwnAside: (id: number) => this.#saveAside(id, this.state),
      saveCapturedAside: (id: number, state: number) => this.#saveAside(id, state),
    },
  };
  readonly agreement = new Agreement({
    clock: this.clock,
    settings: { id: 1, since: 50 },
    compareMs: 4000,
    machine: this.machine as never,
    store: this.store as never,
    incarnation: () => this.node as never,
    isRunning: () => this.isRunning,
    isMember: () => this.isMember,
    warn: text => this.texts.push(`warning: ${text}`),
    alarm: text => this.texts.push(`alarm: ${text}`),
    fail: error => this.did.push(`fail ${error.code}`),
  });
  readonly record = this.agreement.record;

  get problems(): string {
    return this.agreement.problems.map(({ name, detail }) => `${name}: ${detail}`).join('\n');
  }

  lead(): this {
    Object.assign(this.driver, { isLeader: true, leader: 1 });
    this.node.leader = 1;
    return this;
  }

  standBy(): this {
    this.isMember = false;
    this.store.standby = { leader: 2, caller: this.driver };
    return this;
  }

  apply(command: AgreementCommand): number {
    this.record.apply(++this.machine.applied.index, command);
    return this.machine.applied.index;
  }

  /** Applies a command of the application. */
  command(reply = RESULT): number {
    const index = ++this.machine.applied.index;
    this.machine.lastCommandIndex = this.machine.tables.lastChangeIndex = index;
    this.record.recordResult(index, reply);
    return index;
  }

  answer(reply = RESULT): void {
    this.agreement.answered(this.command(reply), reply);
  }

  read(): void {
    this.command();
    this.record.recordRead();
  }

  /** Advances the clock, steps the instance, and returns the commands that it has proposed. */
  step(ms = 0): AgreementCommand[] {
    this.clock.skip(ms);
    this.agreement.step();
    return this.proposed.splice(0);
  }

  verbs(ms = 0): string {
    return this.step(ms)
      .map(command => command.do)
      .join();
  }

  /** Runs a whole round with the members 2, 3 and so on. Returns the report of instance 1. */
  round(others: Other[] = [{}, {}]): Report | null | undefined {
    this.step();
    const round = this.apply({ do: 'begin', expected: [1, ...others.map((_, i) => i + 2)] });
    const own = this.step().find(command => command.do === 'report');
    if (own !== undefined) this.apply(own);
    for (const [i, { state = this.state, ...fields }] of others.entries()) {
      const print = { ...this.record.print!, parts: [['total', state, this.record.print!.shape]] };
      const usual = {
        node: i + 2,
        since: i,
        print,
        answered: 0,
        wasRead: false,
        version: 3,
        readableFrom: 2,
        code: 77,
        isOutvoted: false,
        isLeaving: false,
      };
      this.apply({ do: 'report', round, node: i + 2, report: { ...usual, ...fields } as never });
    }
    if (own === undefined) this.apply({ do: 'end', round });
    return own?.report;
  }

  /** Lets the save of an outvoted state finish, and applies the commands that the instance then proposes. */
  async secure(): Promise<void> {
    this.step();
    await this.clock.turn();
    for (const command of this.step()) this.apply(command);
  }

  /** Replaces the state of instance 1 by a snapshot with the given state, which the last round has kept. */
  async restore(
    state: number,
    { ahead = 0, mayReplay = false, meanwhile = () => {} } = {},
  ): Promise<void> {
    const index = this.machine.applied.index + ahead;
    await this.record.beforeRestore(index, mayReplay);
    const stored = JSON.parse(Buffer.from(this.record.encode()!).toString());
    meanwhile();
    [this.state, this.machine.applied.index] = [state, index];
    this.record.load(
      Buffer.from(JSON.stringify({ ...stored, outvoted: null, keptAt: stored.table.decidedAt })),
      index,
    );
    await this.clock.turn();
  }

  async #saveAside(id: number, state: number): Promise<string> {
    this.did.push(`${id} saves ${state}`);
    return this.saveOutcome;
  }
}

/** A member whose first round has found all states equal. */
export function compared(others?: Other[]): Member {
  const m = new Member();
  m.round(others);
  m.step();
  return m;
}
