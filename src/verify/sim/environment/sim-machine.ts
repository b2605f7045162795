// A simulated machine: a disk, and at most one process with its transport. Its owner decides what runs there, and when.

import type { NodeId } from '../../../core/engine/raft/types.ts';
import type { Transport } from '../../../core/engine/wire/transport.ts';
import { Process } from '../time/process.ts';
import type { World } from '../time/world.ts';
import type { SimDisk } from './sim-disk.ts';

export class SimMachine {
  /** It may be replaced while the power is off. */
  disk!: SimDisk;
  /** Null while the power is off. */
  process: Process | null = null;
  /** The transport that the process has opened. It ends with the process. */
  transport: Transport | null = null;
  starts = 0;
  readonly #world: World;
  readonly #id: NodeId;

  constructor(world: World, id: NodeId) {
    this.#world = world;
    this.#id = id;
  }

  /** Starts a process that owns the disk. @param turnUs The time that a turn of its event loop takes. */
  powerOn(turnUs = 0): Process {
    const process = new Process(this.#world, this.#id, turnUs);
    // Nothing counts this process's calls, so the world looks for settled promises after each event.
    process.requests = 1;
    this.process = process;
    this.starts += 1;
    this.disk.attach(process);
    return process;
  }

  /** Ends the process, if there is one. The disk may lose what was not synced. */
  powerOff(): void {
    if (this.process === null) return;
    this.process.die();
    void this.transport?.close();
    this.disk.release('lost');
    this.process = null;
  }
}
