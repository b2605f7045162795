// The files, directories and links of a simulated volume.

import { MemoryInode } from '../../../../core/engine/storage/memory/inode.ts';
import type { Prng } from '../../time/prng.ts';
import type { Process } from '../../time/process.ts';

export const BLOCK_BYTES = 4096;

/** Content that is kept as objects, such as a database. The file's bytes then only give it a size. */
export interface Structure {
  powerLoss(random: Prng): void;
  /** Flips one bit and describes where, or returns null if there is no data. */
  rot(random: Prng): string | null;
  clone(): Structure;
}

export class FileNode {
  readonly kind = 'file';
  bytes = new MemoryInode();
  structure: Structure | null = null;
  lockedBy: Process | null = null;

  powerLoss(random: Prng): void {
    this.bytes.crash(random.pick(['lost', 'kept', 'torn', 'tornTail']), random);
    this.structure?.powerLoss(random);
  }

  /** Like Structure.rot(). Zero bytes are left out, because most of them are preallocated space. */
  rot(random: Prng): string | null {
    if (this.structure !== null) return this.structure.rot(random);
    const offsets = this.bytes.usedOffsets();
    if (offsets.length === 0) return null;
    const offset = random.pick(offsets);
    this.bytes.poke(offset, withFlippedBit(this.bytes.peekDurable(offset, 1), random));
    return `byte ${offset}`;
  }

  clone(): FileNode {
    const copy = new FileNode();
    copy.bytes = this.bytes.clone();
    copy.structure = this.structure?.clone() ?? null;
    return copy;
  }
}

export class DirectoryNode {
  readonly kind = 'directory';
  entries = new Map<string, Node>();
  readonly durable = new Map<string, Node>();
}

interface LinkNode {
  readonly kind: 'link';
  readonly target: string;
}

export type Node = FileNode | DirectoryNode | LinkNode;

function inWholeBlocks(bytes: number): number {
  return Math.ceil(bytes / BLOCK_BYTES) * BLOCK_BYTES;
}

/** The space of a node, without that of a directory's entries. */
export function usedBytesOf(node: Node): number {
  if (node.kind === 'file') return inWholeBlocks(node.bytes.size);
  return node.kind === 'directory' ? BLOCK_BYTES : 0;
}

export function withFlippedBit(bytes: Uint8Array, random: Prng): Uint8Array {
  const copy = new Uint8Array(bytes);
  copy[random.below(copy.length)]! ^= 1 << random.below(8);
  return copy;
}
