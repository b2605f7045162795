// The names on a simulated volume. A change is durable after a sync of a directory that it touches. A power loss keeps
// any subset of the other changes that leaves a valid file system.

import type { Prng } from '../../time/prng.ts';
import { DirectoryNode, type FileNode, type Node, usedBytesOf } from './nodes.ts';

/** Replaces one entry of a directory. Undefined stands for no entry. */
interface Edit {
  readonly parent: DirectoryNode;
  readonly name: string;
  readonly before: Node | undefined;
  readonly after: Node | undefined;
}

/** Edits that are atomic together. A rename has two: the old name, then the new one. */
export type Change = readonly Edit[];

export class Tree {
  readonly root: DirectoryNode;
  #pending: Change[] = [];

  constructor(root = new DirectoryNode()) {
    this.root = root;
  }

  get usedBytes(): number {
    return usedBelow(this.root);
  }

  *files(directory = this.root, path = ''): Generator<[string, FileNode]> {
    for (const [name, node] of directory.entries) {
      if (node.kind === 'file') yield [`${path}/${name}`, node];
      else if (node.kind === 'directory') yield* this.files(node, `${path}/${name}`);
    }
  }

  apply(change: Change): void {
    for (const edit of change) applyTo(edit.parent.entries, edit);
    this.#pending.push(change);
  }

  pendingIn(directory: Node): Change[] {
    return this.#pending.filter(change => change.some(({ parent }) => parent === directory));
  }

  /** Makes changes durable, with the earlier ones that they depend on. */
  settle(changes: readonly Change[]): void {
    const settled: Change[] = [];
    for (const change of this.#pending.toReversed()) {
      if (changes.includes(change) || settled.some(later => dependsOn(later, change)))
        settled.unshift(change);
    }
    for (const edit of settled.flat()) applyTo(edit.parent.durable, edit);
    this.#pending = this.#pending.filter(change => !settled.includes(change));
  }

  powerLoss(random: Prng): void {
    const share = random.pick([0, 0.5, 0.5, 1]);
    this.settle(this.#pending.filter(() => random.chance(share)));
    for (const { parent } of this.#pending.flat()) parent.entries = new Map(parent.durable);
    this.#pending = [];
    for (const [, file] of this.files()) file.powerLoss(random);
  }

  /** An independent copy of the visible and the durable state. */
  clone(): Tree {
    const copies = new Map<Node, Node>();
    const copy = new Tree(copyOf(this.root, copies));
    copy.#pending = this.#pending.map(change =>
      change.map(({ parent, name, before, after }) => ({
        parent: copyOf(parent, copies),
        name,
        before: before && copyOf(before, copies),
        after: after && copyOf(after, copies),
      })),
    );
    return copy;
  }
}

function applyTo(entries: Map<string, Node>, { name, after }: Edit): void {
  if (after === undefined) entries.delete(name);
  else entries.set(name, after);
}

/**
 * Changes of one name keep their order, and a directory is emptied before its removal. A move follows every new
 * directory, because that may lead to its destination.
 */
function dependsOn(later: Change, earlier: Change): boolean {
  const target = later.at(-1)!;
  const isMove = later[0]!.parent !== target.parent;
  return earlier.some(
    ({ parent, name, after }) =>
      later.some(edit => edit.parent === parent && edit.name === name) ||
      parent === target.before ||
      (isMove && after?.kind === 'directory'),
  );
}

function usedBelow(node: Node): number {
  let bytes = usedBytesOf(node);
  if (node.kind === 'directory')
    for (const entry of node.entries.values()) bytes += usedBelow(entry);
  return bytes;
}

function copyOf<N extends Node>(node: N, copies: Map<Node, Node>): N {
  if (node.kind === 'link') return node;
  if (!copies.has(node))
    copies.set(node, node.kind === 'file' ? node.clone() : copyOfDirectory(node, copies));
  return copies.get(node) as N;
}

function copyOfDirectory(
  { entries, durable }: DirectoryNode,
  copies: Map<Node, Node>,
): DirectoryNode {
  const copy = new DirectoryNode();
  for (const [name, node] of entries) copy.entries.set(name, copyOf(node, copies));
  for (const [name, node] of durable) copy.durable.set(name, copyOf(node, copies));
  return copy;
}
