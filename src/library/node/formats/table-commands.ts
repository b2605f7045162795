// The internal commands that change the tables of comparisons, schemas and command types. They are stored as JSON, so their
// property names are a format.

import type { LogIndex, NodeId } from '../../../core/engine/raft/types.ts';
import type { Stamp } from './stamp.ts';

export interface Slice {
  /** Tables or paths, each with its hash. Empty if the state can't be compared. */
  readonly parts: readonly (readonly [name: string, hash: number])[];
  /** The cursor of the following slice, as plain data; null after the last. */
  readonly next: unknown;
}

export interface Roster {
  readonly members: readonly NodeId[];
  readonly voters: readonly NodeId[];
}

export interface SliceReport extends Slice {
  readonly node: NodeId;
  /** The states of different programs may differ on purpose, and are not compared. */
  readonly program: string;
  readonly engine: string;
}

export type ComparisonCommand =
  /** A process has started on the replica `birth`. Its files may have changed meanwhile. */
  | { readonly do: 'started'; readonly node: NodeId; readonly birth: number }
  /** A node has replaced its state by the snapshot of `source` at `index`. */
  | {
      readonly do: 'copied';
      readonly node: NodeId;
      readonly source: NodeId;
      readonly index: LogIndex;
      /** From cluster format 9 on. */
      readonly birth?: number;
    }
  /** Every node hashes the next slice. The round ends when the `expected` nodes have answered, or with the next one. */
  | ({ readonly do: 'scan'; readonly expected: readonly NodeId[] } & Roster)
  | ({ readonly do: 'scanned'; readonly round: LogIndex } & SliceReport)
  /** The result of a node at `index` differs from that of the `others`, which agree with each other. */
  | ({
      readonly do: 'differs';
      readonly node: NodeId;
      readonly birth: number;
      readonly index: LogIndex;
      readonly others: readonly NodeId[];
    } & Roster)
  | ({ readonly do: 'repair'; readonly keep: NodeId } & Roster);

export interface Schema {
  /** The checksum of each migration. */
  readonly migrations: readonly number[];
  readonly commands: readonly string[];
}

/** `migrate` has the text of the migrations after the first `from`, and all types of commands. */
export type SchemaCommand =
  | ({ readonly do: 'announce'; readonly node: NodeId } & Schema)
  | ({ readonly do: 'migrate'; readonly stamp: Stamp } & Step);

export interface Step {
  readonly from: number;
  readonly migrations: readonly string[];
  readonly commands: readonly string[];
}

/**
 * The command types of a node, in ascending order. Null for a state machine that does not list its types, and empty for a
 * node without one.
 */
export type TypeList = readonly string[] | null;

export type TypesCommand =
  | { readonly do: 'announce'; readonly node: NodeId; readonly types: TypeList }
  | { readonly do: 'forget'; readonly nodes: readonly NodeId[] };
