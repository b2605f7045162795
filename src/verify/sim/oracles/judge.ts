// Collects property checks and violations. Only the first violation is kept, because later ones follow from it.

import type { NodeId } from '../../../core/engine/raft/types.ts';
import type { Explanation } from '../../check/explain.ts';
import type { World } from '../time/world.ts';
import type { FaultClass, Violation } from '../types.ts';

export class Judge {
  violation: Violation | null = null;
  readonly faults: Partial<Record<FaultClass, number>> = {};
  readonly marks: Record<string, number> = {};
  /** How often each property was checked. A map is used because this is the hottest counter. */
  readonly #checks = new Map<string, { count: number }>();
  readonly #world: World;
  readonly #only: readonly string[] | null;

  /** `only`: the properties that count; null: all of them. */
  constructor(world: World, only: readonly string[] | null = null) {
    this.#world = world;
    this.#only = only;
  }

  get checks(): Record<string, number> {
    return Object.fromEntries([...this.#checks].map(([property, { count }]) => [property, count]));
  }

  /** Counts a check of the property, and reports a violation unless it `holds`. `message` is called only then. */
  check(property: string, node: NodeId, holds: boolean, message: () => string): void {
    this.count(property);
    if (!holds) this.fail(property, node, message());
  }

  count(property: string): void {
    const tally = this.#checks.get(property);
    if (tally === undefined) this.#checks.set(property, { count: 1 });
    else tally.count += 1;
  }

  fail(property: string, node: NodeId, message: string, explanation?: Explanation): void {
    if (this.violation !== null || this.#only?.includes(property) === false) return;
    const explained = explanation === undefined ? {} : { explanation };
    this.violation = { property, message, timeMs: this.#world.nowMs, node, ...explained };
    this.#world.halted = true;
  }

  happened(fault: FaultClass): void {
    this.faults[fault] = (this.faults[fault] ?? 0) + 1;
  }

  /** Counts a coverage event, which a long sweep must see at least once. */
  mark(name: string): void {
    this.marks[name] = (this.marks[name] ?? 0) + 1;
  }
}
