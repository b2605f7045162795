// Streams a snapshot's content from one thread to the other. The reader pulls it chunk by chunk.

import type { RpcChannel } from './rpc.ts';

/** The calls that the thread which holds the content answers. */
export interface StreamCalls {
  /** Null at the end. */
  nextChunk(content: number): Promise<Uint8Array | null>;
  /** Closes the stream: the reader is done with the content. */
  closeStream(content: number): void;
}

export class SnapshotStreams implements StreamCalls {
  readonly #contents = new Map<number, AsyncIterator<Uint8Array>>();
  readonly #errors = new Map<number, unknown>();
  #count = 0;

  openStream(content: AsyncIterable<Uint8Array>): number {
    this.#count += 1;
    this.#contents.set(this.#count, content[Symbol.asyncIterator]());
    return this.#count;
  }

  async nextChunk(content: number): Promise<Uint8Array | null> {
    try {
      const { done, value } = await this.#contents.get(content)!.next();
      return done === true ? null : value;
    } catch (error) {
      this.#errors.set(content, error);
      throw error;
    }
  }

  closeStream(content: number): void {
    // The reader has had its error, or needs no more.
    this.#contents
      .get(content)
      ?.return?.()
      .catch(() => {});
    this.#contents.delete(content);
  }

  /** For streams whose reader has ended with its thread. */
  closeStreams(): void {
    for (const content of this.#contents.keys()) this.closeStream(content);
  }

  /** The error that ended the reading of this content, with its class intact; undefined if there was none. */
  takeError(content: number): unknown {
    const error = this.#errors.get(content);
    this.#errors.delete(content);
    return error;
  }
}

export async function* readRemoteStream(
  rpc: RpcChannel<StreamCalls>,
  content: number,
): AsyncGenerator<Uint8Array, void> {
  try {
    for (let piece = await rpc.call('nextChunk', content); piece !== null;) {
      yield piece;
      piece = await rpc.call('nextChunk', content);
    }
  } finally {
    rpc.notify('closeStream', content);
  }
}
