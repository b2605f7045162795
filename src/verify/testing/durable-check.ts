// Tests a durable state machine on real files. One replica applies all commands without a fault. A second one gets the same
// commands in other batches, and meanwhile crashes, restarts and is replaced by exported states. Both must agree.

import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { checkNames, checkNumber, invalid } from '../../core/base/check-options.ts';
import { messageOf } from '../../core/base/errors.ts';
import { show } from '../../library/node/formats/reply.ts';
import type { StampedContext } from '../../library/node/interfaces/command-context.ts';
import { describeMachine } from '../../library/node/interfaces/description.ts';
import {
  type DurableStateMachine,
  isDurable,
} from '../../library/node/interfaces/durable-state-machine.ts';
import { isLocalFailure } from '../../library/node/interfaces/local-failure.ts';
import { type CommandOf, jsonCodec } from '../../library/node/interfaces/state-machine.ts';
import { checkMachine } from '../../library/node/open/check-node-options.ts';
import { simulatedStamp } from '../sim/workloads/simulated-log.ts';
import { forSeeds } from './seeds.ts';
import { seededRandom } from './virtual-clock.ts';

type AnyDurable = DurableStateMachine<never, unknown>;

export interface DurableMachineUnderTest<M extends AnyDurable> {
  /** Called for every start. */
  readonly create: () => M;
  /** The next command; `random` is uniform in [0, 1). Include some that are refused. */
  readonly command: (random: () => number, number: number) => CommandOf<M>;
  /** Returns the whole state as plain data, for comparison. */
  readonly read: (machine: M) => unknown;
}

export interface CheckDurableOptions {
  /** The number of runs, each with its own commands and crashes. Default 10. */
  readonly seeds?: number;
}

const COMMANDS = 80;
const BATCH_MAX = 6;
const encoder = new TextEncoder();

/**
 * Tests a durable state machine in temporary directories. Rejects if replicas answer differently, if a refused command
 * has an effect, or if a crash, a restart or an import leaves a state that does not match its records. A crash is a copy
 * of the files, as `kill -9` leaves them, so this does not show that flush() survives a power loss.
 */
export async function checkDurableMachine<M extends AnyDurable>(
  machine: DurableMachineUnderTest<M>,
  options: CheckDurableOptions = {},
): Promise<void> {
  checkNames(machine, ['create', 'command', 'read']);
  checkNames(options, ['seeds']);
  const { seeds = 10 } = options;
  checkNumber('seeds', seeds, Number.isSafeInteger(seeds) && seeds > 0, 'a positive integer');
  for (const name of ['create', 'command', 'read'] as const)
    if (typeof machine[name] !== 'function') throw invalid(`${name} must be a function.`);
  await forSeeds(seeds, async seed => {
    const run = new Run(machine as unknown as Subject, seededRandom(seed));
    await run.run().finally(() => run.close());
  });
}

type Subject = DurableMachineUnderTest<AnyDurable>;

interface Replica {
  readonly machine: AnyDurable;
  readonly directory: string;
  /** The number of entries that it has applied. The first one sets up the schema, if there is one. */
  index: number;
}

interface Entry {
  readonly command: unknown;
  readonly context: StampedContext;
  readonly answer: unknown;
  /** The state after it. */
  readonly state: unknown;
}

class Run {
  readonly #subject: Subject;
  readonly #random: () => number;
  readonly #root = mkdtempSync(join(tmpdir(), 'kontiki-check-'));
  readonly #open = new Set<AnyDurable>();
  readonly #log: Entry[] = [];
  #directories = 0;

  constructor(subject: Subject, random: () => number) {
    this.#subject = subject;
    this.#random = random;
  }

  async run(): Promise<void> {
    await this.#writeLog();
    let replica = await this.#start(this.#newDirectory(), 'a first start', 0, 0);
    const faults = [this.#crash, this.#crash, this.#restart, this.#import];
    for (let step = 0; replica.index < COMMANDS; step++) {
      await this.#applyBatch(replica);
      if (step % 2 === 1) replica = await faults[this.#below(faults.length)]!.call(this, replica);
    }
  }

  async close(): Promise<void> {
    for (const machine of this.#open) await machine.close();
    rmSync(this.#root, { recursive: true, force: true });
  }

  async #writeLog(): Promise<void> {
    const { machine } = await this.#start(this.#newDirectory(), 'a first start', 0, 0);
    for (let index = 1; index <= COMMANDS; index++) {
      const command = index === 1 ? null : this.#subject.command(this.#random, index - 1);
      const context = { index, term: 1, stamp: simulatedStamp(index, this.#random) };
      await machine.paused;
      const answer = answerOf(machine, command, context);
      machine.commit(recordsOf(index - 1, index));
      const state = structuredClone(this.#subject.read(machine));
      if (Object.hasOwn(answer, 'refused') && !isDeepStrictEqual(state, this.#log.at(-1)!.state))
        throw new Error(`the refused command ${show(command)} has changed the state.`);
      this.#log.push({ command, context, answer, state });
    }
  }

  /** Applies up to BATCH_MAX entries. `beforeCommit` may copy the files. */
  async #applyBatch(replica: Replica, beforeCommit = () => {}): Promise<void> {
    const { machine, index: from } = replica;
    await machine.paused;
    for (const entry of this.#log.slice(from, from + 1 + this.#below(BATCH_MAX))) {
      const answer = answerOf(machine, entry.command, entry.context);
      replica.index += 1;
      if (isDeepStrictEqual(answer, entry.answer)) continue;
      throw new Error(
        `one replica answers ${show(entry.command)} with ${show(entry.answer)}, and another with ${show(answer)}. apply() must depend only on the stored state, the command and the context.`,
      );
    }
    beforeCommit();
    machine.commit(recordsOf(from, replica.index));
    if (this.#below(3) === 0) this.#compare(replica, 'a batch');
  }

  async #crash(replica: Replica): Promise<Replica> {
    const flushed = replica.index;
    await replica.machine.flush();
    for (let left = this.#below(3); left > 0; left--) await this.#applyBatch(replica);
    const copy = this.#newDirectory();
    const committed = replica.index;
    const crash = () => cpSync(replica.directory, copy, { recursive: true });
    if (this.#below(2) === 0) await this.#applyBatch(replica, crash);
    else crash();
    await this.#stop(replica);
    return this.#start(copy, 'a crash', flushed, committed);
  }

  async #restart(replica: Replica): Promise<Replica> {
    await replica.machine.flush();
    await this.#stop(replica);
    return this.#start(replica.directory, 'a restart', replica.index, replica.index);
  }

  /** The receiver has an older state of its own, and the sender goes on while its export is read. */
  async #import(sender: Replica): Promise<Replica> {
    const receiver = await this.#start(this.#newDirectory(), 'a first start', 0, 0);
    await this.#applyBatch(receiver);
    const { index } = sender;
    const exported = sender.machine.exportState();
    await this.#applyBatch(sender);
    const pieces: Uint8Array[] = [];
    for await (const piece of exported) {
      pieces.push(piece.slice(0, 1), piece.slice(1));
      if (pieces.length <= 4) await this.#applyBatch(sender);
    }
    const records = storedRecordsAt(index);
    const broken = receiver.machine.importState(streamOf(pieces.slice(0, 1), true), records);
    if (
      await broken.then(
        () => true,
        () => false,
      )
    )
      throw new Error('importState() has resolved although its iterator threw.');
    this.#compare(receiver, 'an import that failed');
    await receiver.machine.importState(streamOf(pieces, false), records);
    receiver.index = index;
    this.#compare(receiver, 'an import');
    const copy = this.#newDirectory();
    cpSync(receiver.directory, copy, { recursive: true });
    await this.#stop(await this.#start(copy, 'an import and a crash', index, index));
    await this.#stop(sender);
    return receiver;
  }

  /** Opens a directory, whose state must be that of an entry from `min` to `max`. */
  async #start(directory: string, after: string, min: number, max: number): Promise<Replica> {
    const machine = this.#subject.create();
    checkMachine(machine);
    if (!isDurable(machine)) throw invalid('create() must return a durable state machine.');
    const records = await machine.open(directory, () => {});
    this.#open.add(machine);
    const index = Number(new TextDecoder().decode(records.get('index')));
    const sorted = (all: ReadonlyMap<string, Uint8Array>) =>
      [...all].map(([name, value]) => `${name}=${value.join()}`).sort();
    if (index < min || index > max)
      throw new Error(
        `after ${after} the records are those of entry ${index}, not of ${min} to ${max}.`,
      );
    if (!isDeepStrictEqual(sorted(records), sorted(storedRecordsAt(index))))
      throw new Error(
        `after ${after} open() returns other records than were stored: ${[...records.keys()]}.`,
      );
    const replica = { machine, directory, index };
    this.#compare(replica, after);
    return replica;
  }

  async #stop({ machine }: Replica): Promise<void> {
    this.#open.delete(machine);
    await machine.close();
  }

  #compare({ machine, index }: Replica, after: string): void {
    if (index === 0) return;
    const state = structuredClone(this.#subject.read(machine));
    const expected = this.#log[index - 1]!.state;
    if (isDeepStrictEqual(state, expected)) return;
    throw new Error(
      `after ${after} the records are those of entry ${index}, but the state is ${show(state)} instead of ${show(expected)}.`,
    );
  }

  #newDirectory(): string {
    return join(this.#root, String(++this.#directories));
  }

  #below(count: number): number {
    return Math.floor(this.#random() * count);
  }
}

function answerOf(machine: AnyDurable, command: unknown, context: StampedContext): object {
  if (context.index === 1) {
    const { schema } = describeMachine(machine);
    schema?.migrate(schema.migrations, context, true);
    return {};
  }
  try {
    const copy = jsonCodec.decode(jsonCodec.encode(command));
    return { result: structuredClone(machine.apply(copy as never, context)) };
  } catch (error) {
    if (isLocalFailure(error)) throw error;
    return { refused: messageOf(error) };
  }
}

/** Each batch changes one record, adds one and deletes one. */
function recordsOf(from: number, to: number): Map<string, Uint8Array | null> {
  return new Map([[`batch/${from}`, null], ...storedRecordsAt(to)]);
}

function storedRecordsAt(index: number): Map<string, Uint8Array> {
  if (index === 0) return new Map();
  return new Map([
    ['index', encoder.encode(String(index))],
    [`batch/${index}`, Uint8Array.of(0, 255, index)],
  ]);
}

async function* streamOf(pieces: Uint8Array[], breaks: boolean): AsyncGenerator<Uint8Array, void> {
  yield* pieces;
  if (breaks) throw new Error('the snapshot is damaged');
}
