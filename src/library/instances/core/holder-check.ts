// Looks for evidence that the holder of the lease has crashed: its addresses refuse connections, or have new owners. A
// firewall can fake that, so it only shortens a takeover, and no guarantee depends on it.

import type { NodeId } from '../../../core/engine/raft/types.ts';
import type { Holder } from '../lease/record.ts';
import type { HolderChecked } from './io.ts';
import type { LocalInstance } from './local-instance.ts';

const CHECK_EVERY_MS = 500;

interface Check {
  isGone: boolean;
  /** Null while a check is in flight. */
  sinceMs: number | null;
}

export class HolderCheck {
  readonly #self: LocalInstance;
  #checks = new Map<NodeId, Check>();

  constructor(self: LocalInstance) {
    this.#self = self;
  }

  /** Returns whether all instances that could renew the lease seem to be gone. */
  tick(passedMs: number): boolean {
    const suspects = this.#self.lease?.view.suspects ?? [];
    const next = (id: NodeId): Check =>
      this.#checks.get(id) ?? { isGone: false, sinceMs: Number.POSITIVE_INFINITY };
    this.#checks = new Map(suspects.map(({ id }) => [id, next(id)]));
    for (const holder of suspects) this.#advance(holder, this.#checks.get(holder.id)!, passedMs);
    return suspects.length > 0 && [...this.#checks.values()].every(({ isGone }) => isGone);
  }

  checked({ id, isGone }: HolderChecked): void {
    if (this.#checks.has(id)) this.#checks.set(id, { isGone, sinceMs: 0 });
  }

  /** A closed transport never answers. */
  forget(): void {
    this.#checks.clear();
  }

  #advance(holder: Holder, check: Check, passedMs: number): void {
    const { settings } = this.#self;
    if (holder.address === settings.address) check.isGone = true;
    else if (check.sinceMs !== null && check.sinceMs + passedMs < CHECK_EVERY_MS)
      check.sinceMs += passedMs;
    else if (check.sinceMs !== null) {
      check.sinceMs = null;
      this.#self.emit({ kind: 'checkHolder', holder });
    }
  }
}
