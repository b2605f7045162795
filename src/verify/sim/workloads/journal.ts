// The state machine of the `node` stack, written as a user would write it: a journal that gives each command a
// position. Positions reveal lost, duplicated and stale operations, and the hash reveals diverged replicas.

import type { NodeId } from '../../../core/engine/raft/types.ts';
import type {
  ApplyContext,
  StateMachine,
  StateMachineInParts,
} from '../../../library/node/interfaces/state-machine.ts';
import type { Fence } from '../../../shared/coordination/locks/lock-table.ts';
import { mix32 } from '../time/prng.ts';

export interface JournalCommand {
  /** Only for a journal with a schema. */
  readonly type?: string;
  /** The client's number of the operation. */
  readonly operation: number;
  readonly text: string;
  /** A deliberate fault: apply() throws, or returns a result that the codec cannot encode. */
  readonly slip?: 'refuse' | 'odd';
  /** The lock under which it was proposed. */
  readonly fence?: Fence;
}

/** A position in the journal: the number of commands applied, and their hash. */
export interface Position {
  readonly count: number;
  readonly hash: number;
}

export interface JournalState extends Position {
  /** The newest texts, which give snapshots a realistic size. */
  readonly texts: readonly string[];
}

/** An observer of each replica's journal. */
export interface JournalObserver {
  applied(node: NodeId, context: ApplyContext, command: JournalCommand, place: Position): void;
  restored(node: NodeId, place: Position): void;
}

const TEXTS_KEPT = 64;
const TEXTS_A_PART = 10;

abstract class JournalBase {
  protected state: JournalState = { count: 0, hash: 0, texts: [] };
  readonly #node: NodeId;
  readonly #watch: JournalObserver;

  constructor(node: NodeId, watch: JournalObserver) {
    this.#node = node;
    this.#watch = watch;
  }

  get place(): Position {
    const { count, hash } = this.state;
    return { count, hash };
  }

  apply(command: JournalCommand, context: ApplyContext): Position {
    if (command.slip === 'refuse')
      throw new Error(`no to operation ${command.operation} at entry ${context.index}`);
    const { count, hash, texts } = this.state;
    const kept = [...texts, command.text].slice(-TEXTS_KEPT);
    this.state = { count: count + 1, hash: mix32(hash, command.operation), texts: kept };
    this.#watch.applied(this.#node, context, command, this.place);
    if (command.slip === 'odd') return (() => this.place) as unknown as Position;
    return this.place;
  }

  protected replace(state: JournalState): void {
    this.state = state;
    this.#watch.restored(this.#node, this.place);
  }
}

export class Journal
  extends JournalBase
  implements StateMachine<JournalCommand, Position, JournalState>
{
  snapshot(): JournalState {
    return this.state;
  }

  restore(state: JournalState): void {
    this.replace(state);
  }
}

type JournalPart = Position | readonly string[];

export class JournalInParts
  extends JournalBase
  implements StateMachineInParts<JournalCommand, Position, JournalPart>
{
  *snapshotParts(): Iterable<JournalPart> {
    const { texts, ...place } = this.state;
    yield place;
    for (let at = 0; at < texts.length; at += TEXTS_A_PART) {
      yield texts.slice(at, at + TEXTS_A_PART);
    }
  }

  async restoreParts(parts: AsyncIterable<JournalPart>): Promise<void> {
    let place: Position = { count: 0, hash: 0 };
    const texts: string[] = [];
    for await (const part of parts) {
      if ('count' in part) place = part;
      else texts.push(...part);
    }
    this.replace({ ...place, texts });
  }
}
