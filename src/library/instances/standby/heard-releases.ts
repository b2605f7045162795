// Tracks the standbys for which the leader keeps an upgrade unfinished. An older release can't follow a newer format.

import type { NodeId } from '../../../core/engine/raft/types.ts';
import { WIRE_VERSION } from '../../../core/engine/wire/message.ts';
import type { StandbyReleases } from '../../../core/members/io.ts';
import type { CallsHeader } from './messages.ts';

/** A standby calls every two seconds, but may be busy, or be loading the checkpoint of a new leader. */
const SILENCE_MS = 30_000;

export class HeardReleases implements StandbyReleases {
  /** Time counts only while the leader reads the calls, because nobody can be heard while the store fails. */
  #listenedMs = 0;
  /** The value of `#listenedMs` at each standby's last call. */
  readonly #behind = new Map<NodeId, number>();
  readonly #holding = new Map<NodeId, number>();

  get isComplete(): boolean {
    return this.#listenedMs >= SILENCE_MS;
  }

  get behind(): NodeId[] {
    return [...this.#behind.keys()];
  }

  get holding(): NodeId[] {
    return [...this.#holding.keys()];
  }

  listened(ms: number): void {
    this.#listenedMs += ms;
    for (const standbys of [this.#behind, this.#holding])
      for (const [id, at] of standbys) if (this.#listenedMs - at >= SILENCE_MS) standbys.delete(id);
  }

  heard({ from, reads = 0, holdsUpgrade }: CallsHeader): void {
    if (reads < WIRE_VERSION) this.#behind.set(from, this.#listenedMs);
    if (holdsUpgrade) this.#holding.set(from, this.#listenedMs);
  }
}
