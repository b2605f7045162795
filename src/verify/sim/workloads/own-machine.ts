// Runs a user's state machine under the simulator's faults. The replicas' results are compared after every entry, and
// so are their states while they are small. A non-deterministic apply() is reported at the first entry where two
// replicas differ.

import { invalid } from '../../../core/base/check-options.ts';
import type { Codec } from '../../../core/base/json-codec.ts';
import type { ReplyCodec } from '../../../core/engine/driver/driver-types.ts';
import type { Machine } from '../../../core/engine/driver/machine.ts';
import type { LogIndex, NodeId } from '../../../core/engine/raft/types.ts';
import { commandData, stampedData } from '../../../library/node/formats/envelope.ts';
import { readReply } from '../../../library/node/formats/reply.ts';
import { describeMachine } from '../../../library/node/interfaces/description.ts';
import {
  type AnyStateMachine,
  type ApplyContext,
  type Codecs,
  type CommandOf,
  jsonCodec,
  type ResultOf,
  type StateMachine,
  type StateMachineInParts,
  snapshotsInParts,
} from '../../../library/node/interfaces/state-machine.ts';
import { TypedMachine } from '../../../library/node/machine/typed-machine.ts';
import type { HistoryRecorder } from '../../check/history.ts';
import { HistoryRecorder as Recorder } from '../../check/history.ts';
import { STEPS_MAX_DEFAULT } from '../../check/linearizability/wgl.ts';
import type { Model } from '../../check/models.ts';
import { hasOwnWorkload } from '../faults/plan-kinds.ts';
import { drawPlan } from '../faults/swarm.ts';
import { simulateCluster } from '../library-run.ts';
import type { Judge } from '../oracles/judge.ts';
import { hashBytes, type Prng } from '../time/prng.ts';
import type { Process } from '../time/process.ts';
import type { SimResult, SimulateOptions } from '../types.ts';
import { judgeLinearizable } from './judge-history.ts';
import { simulatedStamp } from './simulated-log.ts';
import { type Restore, watchedRestore } from './watched-restore.ts';
import type {
  CreateWorkload,
  MachineCell,
  Operation,
  Workload,
  WorkloadParts,
} from './workload.ts';

export interface OwnMachine<M extends AnyStateMachine> {
  /** Called once for every start of every node. */
  readonly create: () => M;
  /** The next command of a client; `random` is uniform in [0, 1). */
  readonly command: (random: () => number, number: number) => CommandOf<M>;
  readonly codecs?: Codecs<M>;
  /** A sequential specification; then what clients saw is checked against it as well. */
  readonly model?: Model<unknown, CommandOf<M>, ResultOf<M>>;
}

/** Larger states are compared after every STATE_EVERY-th entry only. */
const STATE_BYTES_MAX = 16 * 1024;
const STATE_EVERY = 64;

/** Runs one seed with the user's machine. */
export async function simulateMachine<M extends AnyStateMachine>(
  own: OwnMachine<M>,
  options: SimulateOptions,
): Promise<SimResult> {
  const onOwnStack: SimulateOptions = { ...options, stack: 'own' };
  if (hasOwnWorkload(drawPlan(onOwnStack)))
    throw invalid(
      "this plan is one of Kontiki's own simulations, and would not run your state machine. Remove `careless`, `declared`, `singleFault`, and the fault classes of instances, clients and backups.",
    );
  return simulateCluster(onOwnStack, workloadOf(own));
}

/** The workload of the user's machine, for sweep() and shrink(). */
export function workloadOf<M extends AnyStateMachine>(own: OwnMachine<M>): CreateWorkload {
  return parts => new OwnWorkload(own, parts);
}

interface Outcome {
  readonly node: NodeId;
  readonly command: string;
  readonly result: string;
  /** Null when the state was not looked at. */
  readonly state: number | null;
}

/** The outcome of each entry, from the first replica that applied it. */
class Outcomes {
  readonly #judge: Judge;
  readonly #first = new Map<LogIndex, Outcome>();

  constructor(judge: Judge) {
    this.#judge = judge;
  }

  record(index: LogIndex, outcome: Outcome): void {
    const first = this.#first.get(index);
    if (first === undefined) {
      this.#first.set(index, outcome);
      return;
    }
    const sameState = first.state === null || outcome.state === null;
    const same = first.result === outcome.result && (sameState || first.state === outcome.state);
    this.#judge.check('own', outcome.node, same, () => {
      const what = `NON_DETERMINISTIC_APPLY: entry ${index}, ${outcome.command}`;
      if (first.result !== outcome.result) {
        const a = first.result;
        const b = outcome.result;
        return `${what}: node ${first.node} answers ${a}, node ${outcome.node} answers ${b}`;
      }
      return `${what}: nodes ${first.node} and ${outcome.node} have different states after applying it`;
    });
  }
}

/** Wraps the user's machine, and reports each result and state for comparison. */
abstract class ObservedMachine<M extends AnyStateMachine> {
  protected readonly user: M;
  readonly #node: NodeId;
  readonly #outcomes: Outcomes;
  #stateBytes = 0;

  constructor(user: M, node: NodeId, outcomes: Outcomes) {
    this.user = user;
    this.#node = node;
    this.#outcomes = outcomes;
  }

  apply(command: never, context: ApplyContext): unknown {
    let result: unknown;
    try {
      result = this.user.apply(command, context);
    } catch (error) {
      this.#record(command, context, `refused: ${error}`);
      throw error;
    }
    this.#record(command, context, show(result));
    return result;
  }

  #record(command: unknown, { index }: ApplyContext, result: string): void {
    const record = this.#stateBytes <= STATE_BYTES_MAX || index % STATE_EVERY === 0;
    this.#outcomes.record(index, {
      node: this.#node,
      command: show(command),
      result,
      state: record ? this.#hash() : null,
    });
  }

  protected abstract encoded(): Iterable<Uint8Array>;

  #hash(): number {
    let hash = 0;
    this.#stateBytes = 0;
    for (const bytes of this.encoded()) {
      this.#stateBytes += bytes.length;
      hash = hashBytes(hash, bytes);
    }
    return hash;
  }
}

class ObservedWholeMachine extends ObservedMachine<StateMachine<never, unknown, unknown>> {
  readonly #codec: Codec<unknown>;

  constructor(
    codec: Codec<unknown>,
    ...machine: ObservedArguments<StateMachine<never, unknown, unknown>>
  ) {
    super(...machine);
    this.#codec = codec;
  }

  snapshot(): unknown {
    return this.user.snapshot();
  }

  restore(state: never): void {
    this.user.restore(state);
  }

  protected override encoded(): Iterable<Uint8Array> {
    return [this.#codec.encode(this.user.snapshot())];
  }
}

class ObservedMachineInParts extends ObservedMachine<StateMachineInParts<never, unknown, unknown>> {
  readonly #codec: Codec<unknown>;
  readonly #restore: Restore;

  constructor(
    codec: Codec<unknown>,
    restore: Restore,
    ...machine: ObservedArguments<StateMachineInParts<never, unknown, unknown>>
  ) {
    super(...machine);
    this.#codec = codec;
    this.#restore = restore;
  }

  snapshotParts(): Iterable<unknown> {
    return this.user.snapshotParts();
  }

  restoreParts(parts: AsyncIterable<never>): Promise<void> {
    return this.#restore(this.user, parts);
  }

  protected override *encoded(): Iterable<Uint8Array> {
    for (const part of this.user.snapshotParts()) yield this.#codec.encode(part);
  }
}

type ObservedArguments<M> = [user: M, node: NodeId, outcomes: Outcomes];

class OwnWorkload<M extends AnyStateMachine> implements Workload {
  /** The machine's replies are bytes already. */
  readonly replies: ReplyCodec = { encode: reply => reply as Uint8Array, decode: bytes => bytes };
  readonly #result: Codec<unknown>;
  readonly #own: OwnMachine<M>;
  readonly #parts: WorkloadParts;
  readonly #outcomes: Outcomes;
  readonly #history: HistoryRecorder<CommandOf<M>, ResultOf<M>> = new Recorder();
  #needsStamps = false;

  constructor(own: OwnMachine<M>, parts: WorkloadParts) {
    this.#own = own;
    this.#parts = parts;
    this.#result = (own.codecs?.result as Codec<unknown> | undefined) ?? jsonCodec;
    this.#outcomes = new Outcomes(parts.judge);
  }

  createMachine(process: Process, node: NodeId, _cell: MachineCell | null): Machine {
    const codecs = this.#own.codecs as Codecs<AnyStateMachine> | undefined;
    const user: AnyStateMachine = this.#own.create();
    this.#needsStamps = describeMachine(user).needsStamps;
    const kind = snapshotsInParts(user) ? codecs?.part : codecs?.state;
    const codec = (kind as Codec<unknown> | undefined) ?? jsonCodec;
    const heard = snapshotsInParts(user)
      ? new ObservedMachineInParts(
          codec,
          watchedRestore(process, this.#parts.judge),
          user,
          node,
          this.#outcomes,
        )
      : new ObservedWholeMachine(codec, user, node, this.#outcomes);
    return new TypedMachine<AnyStateMachine>(heard, codecs ?? {});
  }

  next(number: number, _client: number, chance: Prng): Operation {
    const command = this.#own.command(() => chance.float(), number);
    const codec = (this.#own.codecs?.command as Codec<unknown> | undefined) ?? jsonCodec;
    const encoded = commandData(codec.encode(command), 1);
    const stamp = this.#needsStamps && simulatedStamp(number, () => chance.float());
    return {
      number,
      isRead: false,
      data: stamp ? stampedData(encoded, stamp) : encoded,
      input: command,
    };
  }

  read(): unknown {
    return undefined;
  }

  called(process: number, operation: Operation): number {
    return this.#history.call(process, operation.input as CommandOf<M>);
  }

  ok(call: number, reply: unknown): void {
    let result: unknown;
    try {
      result = readReply(reply as Uint8Array, this.#result);
    } catch {
      // Refused by apply(): the state is what it was.
      return this.#history.failed(call);
    }
    this.#history.ok(call, result as ResultOf<M>);
  }

  failed(call: number): void {
    this.#history.failed(call);
  }

  unknown(call: number): void {
    this.#history.unknown(call);
  }

  finish(): void {
    const { model } = this.#own;
    if (model === undefined) return;
    const { judge } = this.#parts;
    judge.count('A-24');
    judgeLinearizable(judge, this.#history.history(), model, STEPS_MAX_DEFAULT);
  }
}

function show(value: unknown): string {
  let text: string;
  try {
    text = new TextDecoder().decode(jsonCodec.encode(value)) || 'nothing';
  } catch (error) {
    text = String(error);
  }
  return text.length > 200 ? `${text.slice(0, 200)}...` : text;
}
