// Takes two versions of a user's state machine through a rolling upgrade and a rollback. Raft gives every replica the same
// log, so the check needs no cluster: it feeds one log to each version, and to replicas that change their version.

import { isDeepStrictEqual } from 'node:util';
import { checkNames, checkNumber, invalid } from '../../core/base/check-options.ts';
import { KontikiError, messageOf } from '../../core/base/errors.ts';
import { type Codec, jsonCodec } from '../../core/base/json-codec.ts';
import type { Entry } from '../../core/engine/raft/types.ts';
import { encodeCommand } from '../../library/node/calls/typed-driver.ts';
import { commandData, stampedData } from '../../library/node/formats/envelope.ts';
import { RefusedError, readReply, show } from '../../library/node/formats/reply.ts';
import {
  isDurable,
  notInMemoryError,
} from '../../library/node/interfaces/durable-state-machine.ts';
import {
  type AnyStateMachine,
  type Codecs,
  type CommandOf,
  snapshotsInParts,
} from '../../library/node/interfaces/state-machine.ts';
import { TypedMachine } from '../../library/node/machine/typed-machine.ts';
import { checkMachine } from '../../library/node/open/check-node-options.ts';
import { simulatedBookkeeping, simulatedStamp } from '../sim/workloads/simulated-log.ts';
import { forSeeds } from './seeds.ts';
import { seededRandom } from './virtual-clock.ts';

export interface MachineUpgrade<M extends AnyStateMachine> {
  /** Creates the version that is deployed. */
  readonly from: () => AnyStateMachine;
  /** Creates the new version. */
  readonly to: () => M;
  /** The next command; `random` is uniform in [0, 1). One that needs the new version is left out until the upgrade is over. */
  readonly command: (random: () => number, number: number) => CommandOf<M>;
  readonly codecs?: Codecs<M>;
}

export interface CheckUpgradeOptions {
  /** The number of runs, each with its own commands. Default 50. */
  readonly seeds?: number;
}

export interface UpgradeResult {
  /** False if `snapshotReadableFrom` makes the old version refuse the new one's snapshots. */
  readonly canRollBack: boolean;
}

const STEP_COMMANDS_MAX = 30;

/**
 * Tests a rolling upgrade and a rollback. Rejects if the versions answer an old command differently, or if one of them
 * misreads a snapshot of the other. An old version that refuses a snapshot because of `snapshotReadableFrom` passes.
 */
export async function checkUpgrade<M extends AnyStateMachine>(
  upgrade: MachineUpgrade<M>,
  options: CheckUpgradeOptions = {},
): Promise<UpgradeResult> {
  checkNames(upgrade, ['from', 'to', 'command', 'codecs']);
  checkNames(options, ['seeds']);
  const { seeds = 50 } = options;
  checkNumber('seeds', seeds, Number.isSafeInteger(seeds) && seeds > 0, 'a positive integer');
  for (const name of ['from', 'to', 'command'] as const)
    if (typeof upgrade[name] !== 'function') throw invalid(`${name} must be a function.`);
  let canRollBack = true;
  await forSeeds(seeds, async seed => {
    const run = new UpgradeRun(upgrade as unknown as Upgrade, seededRandom(seed));
    if (!(await run.run())) canRollBack = false;
  });
  return { canRollBack };
}

type Upgrade = MachineUpgrade<AnyStateMachine>;
type Version = 'from' | 'to';

interface Replica {
  readonly version: Version;
  readonly machine: TypedMachine<AnyStateMachine>;
  /** Describes the replica in a failure. */
  readonly name: string;
  readonly advice: string;
}

const ADVICE = {
  answers: 'The new apply() must answer old commands as before.',
  upgrade:
    'The new version must read old snapshots, and reach the same state from them as from the commands.',
  rollback:
    "Keep the snapshot's shape, or raise commandVersion and declare snapshotReadableFrom in the new version.",
  restart: 'A version must reproduce its state from its own snapshot.',
};

class UpgradeRun {
  readonly #upgrade: Upgrade;
  readonly #random: () => number;
  /** Each version with all commands and no snapshot. The other replicas of that version must have its state. */
  readonly #references: Record<Version, Replica>;
  #replicas: Replica[];
  #index = 0;
  #commands = 0;

  constructor(upgrade: Upgrade, random: () => number) {
    this.#upgrade = upgrade;
    this.#random = random;
    this.#references = {
      from: this.#create('from', 'the old version', ADVICE.answers),
      to: this.#create('to', 'the new version', ADVICE.answers),
    };
    this.#replicas = Object.values(this.#references);
    if (this.#references.to.machine.version < this.#references.from.machine.version)
      throw invalid('`to` has a lower commandVersion than `from`.');
  }

  /** Resolves to whether the old version accepts the new one's snapshots. */
  async run(): Promise<boolean> {
    const { from, to } = this.#references;
    this.#step();
    const upgraded = await this.#start('to', from, 'an upgraded node', ADVICE.upgrade);
    this.#step();
    const canRollBack = await this.#rollBack(upgraded);
    // The upgrade is over, so commands may need the new version.
    this.#replicas = this.#replicas.filter(({ version }) => version === 'to');
    this.#step();
    await this.#start('to', to, 'a restarted node of the new version', ADVICE.restart);
    this.#step();
    return canRollBack;
  }

  /** The same happens to an old node that catches up from a new leader. */
  async #rollBack(upgraded: Replica): Promise<boolean> {
    let old: Replica;
    try {
      const name = 'an old node with a snapshot of the new version';
      old = await this.#start('from', upgraded, name, ADVICE.rollback);
    } catch (error) {
      if (isRefusal(error)) return false;
      throw error;
    }
    this.#step();
    await this.#start('to', old, 'a node that is upgraded after a rollback', ADVICE.upgrade);
    this.#step();
    return true;
  }

  #create(version: Version, name: string, advice: string): Replica {
    const user = this.#upgrade[version]();
    checkMachine(user);
    if (isDurable(user)) throw notInMemoryError();
    const machine = new TypedMachine(user, this.#upgrade.codecs);
    machine.commit(machine.applied, simulatedBookkeeping());
    return { version, machine, name, advice };
  }

  /** Adds a replica that begins with a snapshot of `source`. */
  async #start(version: Version, source: Replica, name: string, advice: string): Promise<Replica> {
    const replica = this.#create(version, name, advice);
    const { last, content } = source.machine.snapshot();
    await replica.machine.restore(last, content()).catch(cause => {
      if (isRefusal(cause)) throw cause;
      const text = `${name} fails to restore its snapshot: ${messageOf(cause)}\n${advice}`;
      throw new Error(text, { cause });
    });
    this.#replicas.push(replica);
    this.#compareState(replica);
    return replica;
  }

  /** Applies some commands on all replicas. */
  #step(): void {
    const supported = Math.min(...this.#replicas.map(({ machine }) => machine.version));
    for (let left = 1 + Math.floor(this.#random() * STEP_COMMANDS_MAX); left > 0; left--) {
      const command = this.#upgrade.command(this.#random, ++this.#commands);
      const version = this.#references.to.machine.user.versionOf?.(command) ?? 1;
      if (version <= supported) this.#applyEverywhere(command, version);
    }
    for (const replica of this.#replicas) this.#compareState(replica);
  }

  #applyEverywhere(command: unknown, version: number): void {
    const encoded = commandData(encodeCommand(command, this.#codec('command')), version);
    const data = stampedData(encoded, simulatedStamp(this.#commands, this.#random));
    const entry = { index: ++this.#index, term: 1, data } as Entry;
    const answers = this.#replicas.map(replica => this.#answer(replica, entry));
    const odd = answers.findIndex(answer => !isDeepStrictEqual(answer, answers[0]));
    if (odd < 0) return;
    const first = this.#replicas[0]!;
    const other = this.#replicas[odd]!;
    throw new Error(
      `${other.name} answers ${show(command)} with ${show(answers[odd])}, but ${first.name} with ${show(answers[0])}.\n${other.advice}`,
    );
  }

  #answer({ machine, name, advice }: Replica, entry: Entry): unknown {
    try {
      const [reply] = machine.apply([entry])!;
      machine.commit(entry, new Map());
      return readReply(reply!, this.#codec('result'));
    } catch (error) {
      if (error instanceof RefusedError) return { refused: error.message };
      throw new Error(`${name} fails: ${messageOf(error)}\n${advice}`, { cause: error });
    }
  }

  #compareState(replica: Replica): void {
    const reference = this.#references[replica.version];
    if (replica === reference) return;
    const state = this.#stateOf(replica);
    const expected = this.#stateOf(reference);
    if (isDeepStrictEqual(state, expected)) return;
    throw new Error(
      `after ${this.#index} commands, ${replica.name} has the state ${show(state)}, but should have ${show(expected)}.\n${replica.advice}`,
    );
  }

  #stateOf({ machine: { user } }: Replica): unknown {
    const copy = (codec: Codec<unknown>, value: unknown) => codec.decode(codec.encode(value));
    if (!snapshotsInParts(user)) return copy(this.#codec('state'), user.snapshot());
    return Array.from(user.snapshotParts(), part => copy(this.#codec('part'), part));
  }

  #codec(name: keyof Codecs<AnyStateMachine>): Codec<unknown> {
    return (this.#upgrade.codecs?.[name] as Codec<unknown> | undefined) ?? jsonCodec;
  }
}

function isRefusal(error: unknown): boolean {
  return error instanceof KontikiError && error.code === 'VERSION_AHEAD';
}
