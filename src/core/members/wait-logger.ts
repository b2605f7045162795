// Logs why a node waits: after five seconds, then at growing intervals. report() gives the reason at any time.

import type { Context } from './context.ts';
import type { Alarm, WaitReason } from './notices.ts';

const FIRST_MS = 5000;
const PAUSE_MS_MAX = 600_000;

export class WaitLogger {
  #pauseFrom: number | null = null;
  #pauseMs = FIRST_MS;
  #alarms: readonly Alarm[] = [];

  /** An alarm is logged when it begins. */
  logNewAlarms(node: Context, alarms: readonly Alarm[]): void {
    for (const alarm of alarms) {
      if (this.#alarms.every(({ code }) => code !== alarm.code))
        node.notify({ code: 'alarm', alarm });
    }
    this.#alarms = alarms;
  }

  update(node: Context, wait: WaitReason | null): void {
    const { now } = node.facts;
    this.#pauseFrom ??= now;
    if (wait === null) this.#pauseMs = FIRST_MS;
    if (wait === null || now - this.#pauseFrom < this.#pauseMs) return;
    this.#pauseFrom = now;
    this.#pauseMs = Math.min(2 * this.#pauseMs, PAUSE_MS_MAX);
    node.notify({ code: 'waiting', wait });
  }
}
