// A member's part in the rounds: it begins those that it needs, reports in each, and as the leader paces the regular
// ones.

import { NO_NODE } from '../../../core/raft/types.ts';
import type { Report } from './decision.ts';
import type { AgreementHost, SendCommand } from './host.ts';
import { peersOf } from './host.ts';
import type { StateRecord } from './state-record.ts';

/** The wait for a member that is connected, but does not report. The answerer's state usually has to continue. */
const TIMEOUT_MS = { usual: 1000, answerer: 5000 };
/** An unchanged state is compared at the longest pause, because code may have changed it outside a command. */
const PAUSE_MS = { min: 1000, max: 600_000 };
/** The pause is at least this many times the last scan. */
const PAUSE_FACTOR = 200;

export class Rounds {
  readonly #host: AgreementHost;
  readonly #record: StateRecord;
  readonly #send: SendCommand;
  /** The last round and the last change of the members, and when this process saw each. */
  #round = { index: 0, at: 0 };
  #members = { index: 0, at: 0 };

  constructor(host: AgreementHost, record: StateRecord, send: SendCommand) {
    this.#host = host;
    this.#record = record;
    this.#send = send;
  }

  /** @param isNeeded This member waits for a decision. */
  step(own: Pick<Report, 'answered' | 'isLeaving'>, isNeeded: boolean): void {
    const { clock, settings, incarnation } = this.#host;
    const { round, decidedAt, keep, answerer, holders } = this.#record.table;
    const { membership, presentMembers } = incarnation();
    const index = round?.index ?? decidedAt;
    const at = clock.now();
    const node = settings.id;
    if (index !== this.#round.index) this.#round = { index, at };
    if (membership.index !== this.#members.index) this.#members = { index: membership.index, at };
    if (round === null) {
      // A link may be about to come up, as after a join. A holder must not lose by missing the round.
      const peers = peersOf(this.#host);
      const others = [...membership.members.keys()].filter(
        one => peers.includes(one) || holders.includes(one),
      );
      if (isNeeded || keep !== NO_NODE || this.#isDue)
        this.#send({ do: 'begin', expected: [...new Set([node, ...others])] });
      return;
    }
    if (!round.reports.some(one => one.node === node))
      this.#send({ do: 'report', round: index, node, report: this.#report(own) });
    const isAwaited = round.awaited.some(one => one === node || membership.members.has(one));
    const lacksAnswerer = round.awaited.some(
      one => one === answerer?.node && (one === node || presentMembers.includes(one)),
    );
    if (!isAwaited || at - this.#round.at >= TIMEOUT_MS[lacksAnswerer ? 'answerer' : 'usual'])
      this.#send({ do: 'end', round: index });
  }

  /**
   * Rounds are frequent after a change of the members, and become rare if each finds a difference and causes a copy.
   */
  get #isDue(): boolean {
    const { clock, compareMs, machine, store, incarnation } = this.#host;
    const { table, scanMs } = this.#record;
    const { replica, presentMembers } = incarnation();
    const hasOthers = presentMembers.length > 0 || Boolean(store?.standbyServer?.versions.length);
    if (!replica.driver.isLeader || !hasOthers) return false;
    const { lastCommandIndex, tables } = machine;
    const hasChanged =
      Math.max(lastCommandIndex, tables.lastChangeIndex ?? 0, table.fetchedAt) > table.decidedAt;
    const usualMs = Math.min(compareMs * 2 ** Math.max(0, table.differences - 1), PAUSE_MS.max);
    const earlyMs = Math.max(PAUSE_MS.min, this.#round.at - this.#members.at);
    const pauseMs = hasChanged ? Math.min(usualMs, earlyMs) : PAUSE_MS.max;
    if (!hasChanged && table.decidedAt === 0) return false;
    return clock.now() - this.#round.at >= Math.max(pauseMs, PAUSE_FACTOR * scanMs);
  }

  #report(own: Pick<Report, 'answered' | 'isLeaving'>): Report | null {
    const { settings, machine, incarnation } = this.#host;
    const { print, outvoted, missed, wasRead } = this.#record;
    if (missed !== null) return null;
    return {
      node: settings.id,
      print: print!,
      ...own,
      ...(machine.tables.supports('readsInRounds') && { wasRead }),
      isOutvoted: outvoted !== null,
      isLeader: incarnation().replica.driver.isLeader,
      since: settings.since,
      version: machine.version,
      readableFrom: machine.readableFrom,
      code: machine.state.codeChecksum,
    };
  }
}
