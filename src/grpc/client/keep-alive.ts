// Finds out that a server has fallen silent though its connection stands: its process hangs, or the
// network drops all packets. A stream that waits for news from it would wait for ever.

export interface SilentPeer {
  /** Somebody waits for something that the peer may say at any time. */
  isAwaited(): boolean;
  /** Makes a living peer say something. */
  ask(): void;
  giveUp(): void;
}

export class KeepAlive {
  readonly #peer: SilentPeer;
  readonly #timer: NodeJS.Timeout;
  #hasSpoken = true;
  #isAsked = false;

  /** A silent peer is asked after one to two intervals, and given up one later. */
  constructor(peer: SilentPeer, intervalMs: number) {
    this.#peer = peer;
    // What came while this process was held up itself is read before the peer is judged.
    this.#timer = setInterval(() => setImmediate(() => this.#look()), intervalMs).unref();
  }

  /** The peer has said something. */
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
