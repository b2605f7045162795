// The requests in progress, for which a stop waits.

import { ShortLivedSet } from '../../../core/base/short-lived-set.ts';

export interface OpenRequest {
  /** True for an event stream or a WebSocket, which would never finish. */
  readonly isEndless: boolean;
  /** For a request with a body: the launcher's port of its connection, and the bytes that the system has taken there. */
  readonly upload?: { readonly port: number; readonly sentBytes: number } | undefined;
  /** Whether the launcher holds the application's answer up, because the client reads slowly. */
  readonly waitsForClient?: boolean;
  /** Ends it with an error. */
  cut(): void;
}

export class OpenRequests<R extends OpenRequest = OpenRequest> {
  readonly all = new ShortLivedSet<R>();
  /** Is set when the application sends part of an answer below 500. */
  hasAnswered = false;
  #onFinished: (() => void)[] = [];

  delete(request: R): void {
    this.all.delete(request);
    this.changed();
  }

  /** Whether the application has answered since the previous call, or waits for a client. */
  showProgress(): boolean {
    const { hasAnswered } = this;
    this.hasAnswered = false;
    return hasAnswered || [...this.all].some(({ waitsForClient }) => waitsForClient);
  }

  /** Call it when a request has become endless. */
  changed(): void {
    if (this.#onFinished.length === 0) return;
    for (const { isEndless } of this.all) if (!isEndless) return;
    for (const resolve of this.#onFinished.splice(0)) resolve();
  }

  /** Resolves when only endless requests are left. */
  finished(): Promise<void> {
    return new Promise(resolve => {
      this.#onFinished.push(resolve);
      this.changed();
    });
  }

  cut(which: 'all' | 'endless'): void {
    for (const request of this.all) if (which === 'all' || request.isEndless) request.cut();
  }
}
