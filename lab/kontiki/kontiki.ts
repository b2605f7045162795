// Kontiki as the Raft under test. The simulator's reference model checks every step of every server.

import type { Machine } from '../../src/core/engine/driver/machine.ts';
import type { NodeId } from '../../src/core/engine/raft/types.ts';
import { Judge } from '../../src/verify/sim/oracles/judge.ts';
import { Shadow } from '../../src/verify/sim/oracles/shadow.ts';
import { Prng } from '../../src/verify/sim/time/prng.ts';
import type { Process } from '../../src/verify/sim/time/process.ts';
import { World } from '../../src/verify/sim/time/world.ts';
import type { Failure } from '../cluster/failure.ts';
import { RaftLab } from '../cluster/raft-lab.ts';
import type { Implementation, Surroundings } from '../cluster/server.ts';
import { LogMachine } from './log-machine.ts';
import { KontikiServer, type KontikiSettings } from './server.ts';
import type { LabTransport } from './transport.ts';

export type KontikiLab = RaftLab<KontikiServer>;
type CreateMachine = (process: Process, surroundings: Surroundings) => Machine;

export function kontikiLab(settings: KontikiSettings): KontikiLab {
  const createMachine: CreateMachine = (process, { applied }) => new LogMachine(process, applied);
  return new RaftLab(settings, new Kontiki(settings, createMachine));
}

export class Kontiki implements Implementation<KontikiServer> {
  readonly world = new World();
  readonly hasInternalEntries: boolean;
  readonly #judge = new Judge(this.world);
  readonly #shadow = new Shadow(this.#judge);
  readonly #ends = new Map<NodeId, LabTransport>();
  readonly #settings: KontikiSettings;
  readonly #createMachine: CreateMachine;

  constructor(settings: KontikiSettings, createMachine: CreateMachine) {
    this.hasInternalEntries = settings.noop === true;
    this.#settings = settings;
    this.#createMachine = createMachine;
  }

  createServer(id: number, surroundings: Surroundings): KontikiServer {
    return new KontikiServer(id + 1, {
      world: this.world,
      settings: this.#settings,
      network: surroundings.network,
      shadow: this.#shadow,
      ends: this.#ends,
      random: Prng.stream(this.#settings.seed ?? 1, 'transport', id),
      createMachine: process => this.#createMachine(process, surroundings),
      stopped: error => {
        surroundings.report({ kind: 'threw', server: id, details: { error: String(error) } });
      },
    });
  }

  check(): Failure | null {
    const { violation } = this.#judge;
    if (violation === null) return null;
    const { property, message, node } = violation;
    const details = { property, message };
    return { kind: 'invariant', details, ...(node > 0 ? { server: node - 1 } : {}) };
  }

  explain(failure: Failure): Failure {
    return failure;
  }
}
