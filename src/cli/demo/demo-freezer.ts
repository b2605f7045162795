// Freezes one of the demo's servers. They share a process, so a signal would freeze all of them.

import type { WallClock } from '../../core/base/host.ts';
import type { ServerHost } from '../../etcd/server/startup/host.ts';

export class Freezer {
  /** The callbacks that have become due since the freeze; null while the server runs. */
  #deferred: (() => void)[] | null = null;

  get isFrozen(): boolean {
    return this.#deferred !== null;
  }

  /** Returns a host whose timers and turns wait while the server is frozen. Time itself goes on. */
  wrap(host: ServerHost): ServerHost {
    return {
      ...host,
      clock: this.#wrapped(host.clock),
      background: this.#wrapped(host.background),
    };
  }

  freeze(): void {
    this.#deferred ??= [];
  }

  thaw(): void {
    const deferred = this.#deferred ?? [];
    this.#deferred = null;
    for (const run of deferred) run();
  }

  #wrapped(clock: WallClock): WallClock {
    return {
      ...clock,
      endOfTurn: run => clock.endOfTurn(() => this.#runOrDefer(run)),
      after: (delayMs, fire) => {
        let isCancelled = false;
        const timer = clock.after(delayMs, () =>
          this.#runOrDefer(() => {
            if (!isCancelled) fire();
          }),
        );
        return {
          cancel() {
            isCancelled = true;
            timer.cancel();
          },
        };
      },
    };
  }

  #runOrDefer(run: () => void): void {
    if (this.#deferred === null) run();
    else this.#deferred.push(run);
  }
}
