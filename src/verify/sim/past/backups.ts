// Nightly copies of the disks, and the mistakes that an operator can make when restoring them.

import { majority } from '../../../core/engine/raft/quorum.ts';
import type { MemoryTree } from '../../../core/engine/storage/memory/tree.ts';
import type { Prng } from '../time/prng.ts';
import type { PastFaultClass } from '../types.ts';
import type { Host } from './host.ts';

interface Copy {
  readonly night: number;
  readonly files: MemoryTree;
  readonly state: Uint8Array | null;
}

/** Prefixes of files, and the state of a durable machine. */
const PARTS = ['log/', 'snapshots/', 'identity', 'state'] as const;

export class Backups {
  readonly #hosts: readonly Host[];
  readonly #copies = new Map<Host, Copy[]>();
  #night = 0;

  constructor(hosts: readonly Host[]) {
    this.#hosts = hosts;
    for (const host of hosts) this.#copies.set(host, []);
  }

  /**
   * Copies the working disks. Nodes that refused to start get their last copy back, or the run would soon have no
   * nodes.
   */
  take(): void {
    this.#night += 1;
    for (const [host, copies] of this.#copies) {
      if (host.hasRefused) putBack(host, copies.at(-1)!);
      else copies.push(this.#copyOf(host));
    }
  }

  /** Performs a fault while all machines are off, and returns its description. */
  perform(fault: PastFaultClass, chance: Prng): string {
    const all = chance.shuffle(this.#hosts);
    const [a, b = a] = all as [Host, Host?];
    switch (fault) {
      case 'disksSetBack': {
        const hosts = all.slice(0, chance.chance(0.5) ? 1 : majority(all.length));
        return hosts.map(host => this.#restore(host, host, [], chance)).join('; ');
      }
      case 'partsSetBack':
        return this.#restore(a, a, someParts(chance), chance);
      case 'foreignBackup':
        return this.#restore(a, b, chance.chance(0.25) ? [] : someParts(chance), chance);
      case 'disksSwapped':
        return this.#swap(a, b);
    }
  }

  /** Restores the given parts of a copy, or the whole disk if `parts` is empty. */
  #restore(host: Host, from: Host, parts: readonly string[], chance: Prng): string {
    const copy = chance.pick(this.#copies.get(from)!.slice(-4));
    if (parts.length === 0) putBack(host, copy);
    for (const part of parts) putBack(host, copy, part);
    const what = parts.join(', ') || 'the disk';
    return `node ${host.id} gets ${what} of node ${from.id} from night ${copy.night}`;
  }

  #swap(a: Host, b: Host): string {
    const ofA = this.#copyOf(a);
    putBack(a, this.#copyOf(b));
    putBack(b, ofA);
    return `nodes ${a.id} and ${b.id} get each other's disks`;
  }

  #copyOf({ disk, cell }: Host): Copy {
    return { night: this.#night, files: disk.durableNames(), state: cell?.bytes ?? null };
  }
}

function someParts(chance: Prng): string[] {
  return chance.shuffle(PARTS).slice(0, chance.between(1, PARTS.length - 1));
}

function putBack({ disk, cell }: Host, copy: Copy, part = ''): void {
  disk.putBack(copy.files, part);
  if (cell !== null && (part === '' || part === 'state')) cell.bytes = copy.state;
}
