// Detects a server that is silent although its connection is open, because its process hangs or the network drops all
// packets. Without this, a stream that waits for its messages would wait forever.

export interface SilentPeer {
  /** Whether any call is waiting for the peer. */
  isAwaited(): boolean;
  /** Sends a ping, which a live peer answers. */
  ask(): void;
  giveUp(): void;
}

export class KeepAlive {
  readonly #peer: SilentPeer;
  readonly #timer: NodeJS.Timeout;
  #hasSpoken = true;
  #isAsked = false;

  /** A silent peer is pinged after one to two intervals, and declared dead one interval later. */
  constructor(peer: SilentPeer, intervalMs: number) {
    this.#peer = peer;
    // setImmediate() lets data that arrived while this process was blocked be read before the check.
    this.#timer = setInterval(() => setImmediate(() => this.#look()), intervalMs).unref();
  }

  /** Called whenever data arrives from the peer. */
  heard(): void {
    this.#hasSpoken = true;
  }

  stop(): void {
    clearInterval(this.#timer);
  }

  #look(): void {
    const isSilent = !this.#hasSpoken && this.#peer.isAwaited();
    const wasAsked = this.#isAsked;
    this.#hasSpoken = false;
    this.#isAsked = isSilent;
    if (!isSilent) return;
    if (wasAsked) this.#peer.giveUp();
    else this.#peer.ask();
  }
}
