// Rule `epoch-end`: finds out whether the application keeps reading an upload, behind which a server with one thread answers no probe.

import type { OpenRequest } from '../launcher/open-requests.ts';
import { tcpSockets } from './tcp-sockets.ts';

export class UploadWatch {
  readonly #port: number;
  /** The most that was seen, because bytes on their way may be counted in two queues. */
  readonly #readBytes = new WeakMap<OpenRequest, number>();

  /** @param port The application's. */
  constructor(port: number) {
    this.#port = port;
  }

  /** Whether it has read more of an upload that an earlier call has seen. */
  hasReadMore(requests: Iterable<OpenRequest>): boolean {
    let queued: Map<number, number> | undefined;
    let hasReadMore = false;
    for (const request of requests) {
      const { upload } = request;
      if (upload === undefined) continue;
      queued ??= this.#queuedBytes();
      const read = Math.max(0, upload.sentBytes - (queued.get(upload.port) ?? 0));
      const before = this.#readBytes.get(request) ?? read;
      hasReadMore ||= read > before;
      this.#readBytes.set(request, Math.max(read, before));
    }
    return hasReadMore;
  }

  /** By the launcher's port of each connection. The system takes megabytes, also for an application that hangs. */
  #queuedBytes(): Map<number, number> {
    const queued = new Map<number, number>();
    const add = (port: number, bytes: number) => queued.set(port, (queued.get(port) ?? 0) + bytes);
    for (const { port, peerPort, unsentBytes, unreadBytes } of tcpSockets()) {
      if (peerPort === this.#port) add(port, unsentBytes);
      if (port === this.#port) add(peerPort, unreadBytes);
    }
    return queued;
  }
}
