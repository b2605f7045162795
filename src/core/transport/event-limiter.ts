// Rate-limits the logging of link events. A peer that is down fails a dial every second, and a port scanner connects
// much more often; one line in five seconds is enough. A dial that keeps failing for one reason is logged ever more rarely.

import { NO_NODE, type NodeId } from '../engine/raft/types.ts';
import type { LinkEvent, LinkEventCode } from '../engine/wire/transport.ts';

interface Last {
  atMs: number;
  suppressed: number;
  readonly message: string;
  /** The number of intervals for which the same message is suppressed. */
  intervals: number;
}

/** Peers come and go; an outsider cannot add keys, because all unknown peers share NO_NODE. */
const KEYS_MAX = 1024;
const DIAL_FAILURES: readonly LinkEventCode[] = ['PEER_UNREACHABLE', 'PEER_REFUSED'];
/** With five seconds: after a minute, after twelve more, and then hourly. */
const REPEATS = { growth: 12, intervalsMax: 720 };

export class EventLimiter {
  readonly #log: ((event: LinkEvent) => void) | undefined;
  readonly #now: () => number;
  readonly #intervalMs: number;
  readonly #last = new Map<string, Last>();

  constructor(
    log: ((event: LinkEvent) => void) | undefined,
    options: { readonly now: () => number; readonly intervalMs: number },
  ) {
    this.#log = log;
    this.#now = options.now;
    this.#intervalMs = options.intervalMs;
  }

  emit(code: LinkEventCode, peer: NodeId, message: string): void {
    if (this.#log === undefined) return;
    if (code === 'PEER_CONNECTED') this.#endOutage(peer);
    const key = `${code} ${peer}`;
    const last = this.#last.get(key);
    const now = this.#now();
    const waited = last?.message === message ? last.intervals : 1;
    if (last !== undefined && now - last.atMs < waited * this.#intervalMs) {
      last.suppressed += 1;
      return;
    }
    if (this.#last.size >= KEYS_MAX) this.#last.clear();
    const grown = Math.min(REPEATS.intervalsMax, REPEATS.growth * waited);
    const intervals = DIAL_FAILURES.includes(code) && peer !== NO_NODE ? grown : 1;
    this.#last.set(key, { atMs: now, suppressed: 0, message, intervals });
    const more = last?.suppressed ? ` (${last.suppressed} more like this)` : '';
    this.#log({ code, peer, message: `${code} ${message}${more}` });
  }

  #endOutage(peer: NodeId): void {
    for (const code of DIAL_FAILURES) {
      const last = this.#last.get(`${code} ${peer}`);
      if (last !== undefined) last.intervals = 1;
    }
  }
}
