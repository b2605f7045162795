// The base class of request builders. A request is built by chained calls, and sent when it is awaited.

import { prefixed } from '../rpc/prefix.ts';
import type { IRequestOp } from './messages.ts';
import type { CallOptions } from './options.ts';
import { type Rangable, Range } from './range.ts';
import type { KVClient } from './services.ts';
import { bufferOf } from './wire.ts';

/** The destination of a request: a namespace, a lease or a software transaction. */
export interface Target {
  readonly prefix: Buffer;
  readonly kv: KVClient;
}

export interface IOperation {
  op(): Promise<IRequestOp>;
}

interface Keyed {
  key?: Buffer | undefined;
  range_end?: Buffer | undefined;
}

export abstract class Builder<Request extends Keyed, Result>
  implements PromiseLike<Result>, IOperation
{
  protected readonly target: Target;
  protected callOptions: CallOptions | undefined;
  readonly #fields: Request;

  constructor(target: Target, fields: Request) {
    this.target = target;
    this.#fields = fields;
  }

  /** Returns the request as an operation for a transaction. */
  abstract op(): Promise<IRequestOp>;
  /** Sends the request, and returns the value to which the awaited builder resolves. */
  protected abstract result(): Promise<Result>;

  options(options: CallOptions | undefined): this {
    this.callOptions = options;
    return this;
  }

  // biome-ignore lint/suspicious/noThenProperty: programs await the builder itself
  then<A = Result, B = never>(
    done?: ((result: Result) => A | PromiseLike<A>) | null,
    failed?: ((error: Error) => B | PromiseLike<B>) | null,
  ): Promise<A | B> {
    return this.result().then(done, failed);
  }

  catch<B>(failed: (error: Error) => B | PromiseLike<B>): Promise<Result | B> {
    return this.then(null, failed);
  }

  protected with(fields: Request): this {
    Object.assign(this.#fields, fields);
    return this;
  }

  /** Returns the request with the namespace's prefix added to its keys. */
  protected request(): Request {
    const { prefix } = this.target;
    const { key, range_end } = this.#fields;
    if (prefix.length === 0 || key === undefined) return { ...this.#fields };
    const keys = prefixed<{ key: Uint8Array; rangeEnd: Uint8Array }>(prefix, {
      key,
      rangeEnd: range_end ?? new Uint8Array(0),
    });
    return {
      ...this.#fields,
      key: bufferOf(keys.key),
      range_end: range_end && bufferOf(keys.rangeEnd),
    };
  }
}

export function fieldsOf(keys: Rangable): Keyed {
  const { start, end } = Range.from(keys);
  return { key: start, range_end: end };
}
