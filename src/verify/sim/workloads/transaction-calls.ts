// The calls of the plan `transactions`. A callback reads the journal's position and appends to it, and may be slow, block its
// process, throw or hang. The journal's model then checks strict serializability: each answer, also that of a read or a refusal,
// must be a position of the one journal, and no earlier than any that was known when the call began.

import { jsonCodec } from '../../../core/base/json-codec.ts';
import { transactionData } from '../../../library/node/formats/envelope.ts';
import { RequestScope } from '../../../library/node/runtime/request-scope.ts';
import type { TransactionCommand } from '../../../library/node/tables/transaction-table.ts';
import type { TransactionScope } from '../../../library/node/transactions/open-transaction.ts';
import { HOLD_MS, type TransactionOptions } from '../../../library/node/transactions/request.ts';
import { writerOf } from '../../../library/node/transactions/writer.ts';
import type { Incarnation, Member } from '../cluster/member.ts';
import type { Judge } from '../oracles/judge.ts';
import { Prng } from '../time/prng.ts';
import type { JournalCommand, Position } from './journal.ts';
import { type Node, Task } from './task.ts';
import type { JournalDraft } from './transactional-journal.ts';

const STRAY: TransactionCommand = { do: 'release', writer: [0, 0], base: -1 };
/** A command for floods and probes, which go to the driver. */
export const STRAY_COMMAND = transactionData(jsonCodec.encode(STRAY), false);

const LONG_HOLD_MS = 8000;
const RENDER_MS = 10;
/** Most callbacks do not wait. The longest delay exceeds the time of a takeover. */
const DELAYS_MS = [0, 0, 0, 0, 0, 0, 0, 0, 1, 5, 30, 30, 400, 2000] as const;

class Refusal {
  readonly seen: Position;

  constructor(seen: Position) {
    this.seen = seen;
  }
}

export class TransactionCalls {
  readonly #judge: Judge;
  readonly #mayBlock: () => boolean;
  /** The processes that have been asked for a transaction since the faults ended, and whether it has committed. */
  readonly #probes = new Map<Incarnation, boolean>();

  constructor(judge: Judge, mayBlock: () => boolean) {
    this.#judge = judge;
    this.#mayBlock = mayBlock;
  }

  /** In a third of the runs, the cluster has the format of the previous release until node 1 has restarted. */
  holdsUpgrade(seed: number, { id, starts }: Member): boolean {
    return id === 1 && starts <= 1 && Prng.stream(seed, 'upgrade').chance(1 / 3);
  }

  /** The wait for the lock, the callback, and the commits before and after it. */
  limitMs(requestTimeoutMs: number): number {
    return 9 * requestTimeoutMs + 10 * LONG_HOLD_MS;
  }

  /** Resolves to the position that the transaction has written, or without a command to the one that it has read. */
  async run(
    node: Node,
    incarnation: Incarnation,
    chance: Prng,
    command: JournalCommand | null,
    options: TransactionOptions = {},
  ): Promise<Position> {
    const isLong = this.#mayBlock() && chance.chance(0.02);
    let runs = 0;
    const callback = async (scope: TransactionScope<JournalDraft>) => {
      this.#judge.check('once', node.id, ++runs === 1, () => 'a callback runs a second time');
      const seen = await scope.use(draft => draft.place);
      await this.#delay(new Task(node, incarnation, chance), isLong);
      if (command === null && chance.chance(0.5)) throw new Refusal(seen);
      if (command === null) return seen;
      if (chance.chance(0.05)) await scope.useAlone(() => {});
      await scope.use(draft => draft.append(command));
      if (chance.chance(0.2)) await this.#delay(new Task(node, incarnation, chance), false);
      const written = await scope.use(draft => draft.place);
      const isIsolated = written.count === seen.count + 1;
      this.#judge.check(
        'A-24',
        node.id,
        isIsolated,
        () => `a transaction sees position ${seen.count}, and writes ${written.count}`,
      );
      return written;
    };
    const writer = writerOf<JournalDraft>(node)!;
    try {
      return await writer.run(callback, { ...options, ...(isLong && { holdMs: LONG_HOLD_MS }) });
    } catch (error) {
      if (error instanceof Refusal) return error.seen;
      this.#judge.mark(`transaction.${(error as { code?: string }).code}`);
      throw error;
    }
  }

  /** A web request: reads in one scope around a single statement. Resolves like run(). */
  async request(
    node: Node,
    command: JournalCommand | null,
    render = (): void => {},
  ): Promise<Position> {
    const scope = new RequestScope(node);
    let newest = await scope.read(({ place }) => {
      render();
      return place;
    });
    const see = (next: Position): Position => {
      this.#judge.check(
        'A-22',
        node.id,
        next.count >= newest.count,
        () => `a request sees position ${next.count} after ${newest.count}`,
      );
      return (newest = next);
    };
    if (command === null) return see(await scope.read(({ place }) => place));
    const written = see(await scope.write(() => this.statement(node, command)));
    // The write has happened, so a read that fails must not deny it.
    await scope.read(({ place }) => place).then(see, () => {});
    return written;
  }

  /** A simulated turn takes no time, so a jump of the clock stands for a blocked one. It uses up the turn's budget. */
  render({ clock }: Incarnation): void {
    if (this.#mayBlock()) clock.step(RENDER_MS);
  }

  /** A write without a callback of the user, which may run before its node has the lock. */
  statement(node: Node, command: JournalCommand): Promise<Position> {
    return writerOf<JournalDraft>(node)!.runStatements(scope =>
      scope.use(draft => {
        draft.append(command);
        return draft.place;
      }),
    );
  }

  /** Whether each of these nodes has committed a transaction since the first call. */
  haveCommitted(nodes: readonly (readonly [Incarnation, Node])[]): boolean {
    for (const [incarnation, node] of nodes) {
      if (this.#probes.has(incarnation)) continue;
      const { process } = incarnation;
      this.#probes.set(incarnation, false);
      process.enter(() => {
        process.requests += 1;
        process.stir();
        void writerOf(node)!
          .run(() => {})
          .then(
            () => this.#probes.set(incarnation, true),
            () => this.#probes.delete(incarnation),
          )
          .then(() => (process.requests -= 1));
      });
    }
    return nodes.every(([incarnation]) => this.#probes.get(incarnation) === true);
  }

  async #delay(task: Task, isLong: boolean): Promise<void> {
    const { chance } = task;
    const isRough = this.#mayBlock();
    const ms = isLong
      ? 4000
      : isRough && chance.chance(0.005)
        ? 2 * HOLD_MS
        : chance.pick(DELAYS_MS);
    if (ms === 0 || (!isRough && ms > 30)) return;
    await (isRough && ms >= 400 && ms < HOLD_MS && chance.chance(0.4)
      ? task.block(ms)
      : task.pause(ms));
  }
}
