// The replicated table of the types of commands that each node's objectMachine() knows. All nodes consult it at the
// same index, so none applies a command that another refuses for its type. Commands and table are stored as JSON.

import { jsonCodec } from '../../../core/base/json-codec.ts';
import type { NodeId } from '../../../core/engine/raft/types.ts';
import type { TypeList, TypesCommand } from '../formats/table-commands.ts';

/** An immutable table of the command types that each node knows. */
export class CommandTypes {
  readonly #byNode: ReadonlyMap<NodeId, TypeList>;
  /** For each type that some node lists, the nodes that lack it. */
  readonly #lacking = new Map<string, NodeId[]>();
  readonly #listing: NodeId[];

  constructor(entries: readonly (readonly [NodeId, TypeList])[] = []) {
    const all = new Map(entries);
    this.#listing = [...all.keys()].filter(node => all.get(node) !== null);
    this.#byNode = this.#listing.length === 0 ? new Map() : all;
    for (const type of new Set([...all.values()].flatMap(types => types ?? [])))
      this.#lacking.set(
        type,
        this.#listing.filter(node => !all.get(node)!.includes(type)),
      );
  }

  static decode(bytes: Uint8Array | undefined): CommandTypes {
    return new CommandTypes(bytes && (jsonCodec.decode(bytes) as [NodeId, TypeList][]));
  }

  encode(): Uint8Array {
    return jsonCodec.encode([...this.#byNode]);
  }

  /** 0 unless some node lists its types. */
  get size(): number {
    return this.#byNode.size;
  }

  get nodes(): NodeId[] {
    return [...this.#byNode.keys()];
  }

  get withoutMachine(): NodeId[] {
    return this.#listing.filter(node => this.#byNode.get(node)!.length === 0);
  }

  /** Whether the table describes this node correctly. */
  has(node: NodeId, types: TypeList): boolean {
    if (this.size === 0) return types === null;
    return JSON.stringify(this.#byNode.get(node)) === JSON.stringify(types);
  }

  /** The nodes that lack this type; null if all do. */
  lacking(type: string): readonly NodeId[] | null {
    return this.#lacking.get(type) ?? (this.#listing.length < this.size ? this.#listing : null);
  }

  after(command: TypesCommand): CommandTypes {
    const entries = [...this.#byNode];
    return new CommandTypes(
      command.do === 'announce'
        ? [...entries, [command.node, command.types]]
        : entries.filter(([node]) => !command.nodes.includes(node)),
    );
  }
}
