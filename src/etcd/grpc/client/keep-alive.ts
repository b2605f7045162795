// Detects a server that is silent although its connection is open, because its process hangs or the network drops all
// packets. Without this, a stream that waits for its messages would wait forever.

export interface SilentPeer {
  /** Whether any call is waiting for the peer. */
  isAwaited(): boolean;
  /** Sends a ping, which a live peer answers. */
  ping(): void;
  giveUp(): void;
}

export class KeepAlive {
  readonly #peer: SilentPeer;
  readonly #timer: NodeJS.Timeout;
  #hasReceived = true;
  #isPinged = false;

  /** A silent peer is pinged after one to two intervals, and declared dead one interval later. */
  constructor(peer: SilentPeer, intervalMs: number) {
    this.#peer = peer;
    // setImmediate() lets data that arrived while this process was blocked be read before the check.
    this.#timer = setInterval(() => setImmediate(() => this.#check()), intervalMs).unref();
  }

  /** Called whenever data arrives from the peer. */
  dataReceived(): void {
    this.#hasReceived = true;
  }

  stop(): void {
    clearInterval(this.#timer);
  }

  #check(): void {
    const isSilent = !this.#hasReceived && this.#peer.isAwaited();
    const wasPinged = this.#isPinged;
    this.#hasReceived = false;
    this.#isPinged = isSilent;
    if (!isSilent) return;
    if (wasPinged) this.#peer.giveUp();
    else this.#peer.ping();
  }
}
