// Streams a backup of one member's store, with backpressure: the member sends no faster than the reader consumes.

import { onAbort } from '../../core/base/abort.ts';
import { Code } from '../api/errors.ts';
import type { SnapshotResponse } from '../api/maintenance.ts';
import { decodeSnapshotResponse } from '../api/maintenance-codec.ts';
import { methods } from '../api/methods.ts';
import { ProtoError } from '../api/proto-error.ts';
import type { ClientStream } from '../grpc/calls.ts';
import type { CallError } from '../grpc/status.ts';
import { ClientError } from './client-error.ts';
import { isTokenRefusal } from './rpc/auth-token.ts';
import type { Caller } from './rpc/caller.ts';
import { ABORTED } from './rpc/failure.ts';

export interface SnapshotOptions {
  /** Which of the client's endpoints to copy. Default: the one in use. */
  readonly endpoint?: string;
  /**
   * The deadline for the whole snapshot. Default: none, because a large store takes long. A silent server still times
   * out.
   */
  readonly deadlineMs?: number;
  /** Ends the snapshot with an error. */
  readonly signal?: AbortSignal;
}

/**
 * Yields the snapshot's chunks. Ends without an error only if the server has confirmed that the snapshot is complete.
 */
export async function* snapshot(
  caller: Caller,
  options: SnapshotOptions,
): AsyncGenerator<SnapshotResponse, void, undefined> {
  for (let isFirst = true; ; isFirst = false) {
    const open = await caller.streamAt(
      options.endpoint,
      methods.maintenance.snapshot.path,
      options,
    );
    try {
      return yield* partsOf(open, options.signal);
    } catch (error) {
      // A server checks the token before it sends the first part.
      const isRefused = error instanceof ClientError && isTokenRefusal(error.text);
      if (!(isFirst && isRefused && open.dropToken())) throw error;
    }
  }
}

async function* partsOf(
  { stream, endpoint }: { readonly stream: ClientStream; readonly endpoint: string },
  signal: AbortSignal | undefined,
): AsyncGenerator<SnapshotResponse, void, undefined> {
  const inbox = new Inbox(stream);
  const forget = onAbort(signal, () => stream.cancel());
  stream.send(new Uint8Array(0));
  stream.halfClose();
  try {
    for (let part = await inbox.take(); part !== null; part = await inbox.take()) {
      yield decodeSnapshotResponse(part);
    }
  } catch (error) {
    throw errorOf(error as CallError | ProtoError, endpoint, signal);
  } finally {
    forget();
    stream.cancel();
  }
}

function errorOf(error: CallError | ProtoError, endpoint: string, signal?: AbortSignal): Error {
  const clientError = (code: number, text: string) =>
    new ClientError({ code, text, outcome: null, endpoint });
  if (signal?.aborted)
    return Object.assign(clientError(Code.CANCELED, ABORTED), { cause: signal.reason });
  if (!(error instanceof ProtoError)) return clientError(error.code, error.message);
  return clientError(Code.INTERNAL, `cannot decode the response: ${error.message}`);
}

/** Buffers one message. The stream is paused meanwhile, so flow control bounds what the server sends ahead. */
class Inbox {
  readonly #stream: ClientStream;
  #message: Uint8Array | null = null;
  #end: { readonly error: CallError | null } | null = null;
  #wake = () => {};

  constructor(stream: ClientStream) {
    this.#stream = stream;
    stream.onMessage = message => {
      this.#message = message;
      stream.pause();
      this.#wake();
    };
    stream.onEnd = error => {
      this.#end = { error };
      this.#wake();
    };
  }

  /** Null after the last message. */
  async take(): Promise<Uint8Array | null> {
    if (this.#message === null) this.#stream.resume();
    if (this.#message === null && this.#end === null) {
      await new Promise<void>(resolve => {
        this.#wake = resolve;
      });
    }
    const message = this.#message;
    this.#message = null;
    if (message === null && this.#end?.error) throw this.#end.error;
    return message;
  }
}
