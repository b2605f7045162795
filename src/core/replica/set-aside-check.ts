// Reports the folders of replaced replicas that may hold acknowledged writes which the cluster lacks
// (storage/set-aside.ts), until an operator has deleted or acknowledged each.

import type { Clock, Timer } from '../base/clock.ts';
import type { LocalProblem } from '../base/member-status.ts';
import type { LogStore } from '../engine/storage/log-store.ts';
import { UNVERIFIED, type UnverifiedFolders } from '../engine/storage/set-aside.ts';

export const MAY_HOLD_WRITES =
  'If members were started from old copies of their volumes, or the cluster was restored or recovered, these files may hold acknowledged writes that it lacks.';

const CHECK_MS = 2000;

export class SetAsideCheck {
  readonly #store: Partial<UnverifiedFolders>;
  readonly #clock: Clock;
  #folders: readonly string[];
  #timer: Timer | null = null;
  #isStopped = false;

  constructor(store: LogStore & Partial<UnverifiedFolders>, clock: Clock) {
    this.#store = store;
    this.#clock = clock;
    this.#folders = store.unverified ?? [];
  }

  get problems(): LocalProblem[] {
    if (this.#folders.length === 0) return [];
    const files = this.#folders.map(folder => `${folder}/${UNVERIFIED}`).join(', ');
    const detail = `${MAY_HOLD_WRITES} To acknowledge that, delete ${files}.`;
    return [{ name: 'SET_ASIDE_UNVERIFIED', detail }];
  }

  start(): void {
    if (this.#folders.length === 0 || this.#isStopped) return;
    this.#timer = this.#clock.after(CHECK_MS, async () => {
      this.#folders = await this.#store.findUnverified!().catch(() => this.#folders);
      this.start();
    });
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }
}
