// Dispatches all calls of the etcd3 adapter, to an EtcdClient or to a test's mock.

import { EtcdClient } from '../client.ts';
import { type ClientParts, partsOfClients } from '../parts.ts';
import type { RepeatSettings } from '../rpc/caller.ts';
import { CLOSED } from '../rpc/failure.ts';
import { ClientClosedError } from './errors.ts';
import { type CallOptions, clientOptionsOf, type IOptions } from './options.ts';
import { translated } from './translate-error.ts';

export interface Mock {
  exec?(service: string, method: string, params: never, options?: CallOptions): Promise<unknown>;
}

/** The implementation of one API call. */
export type Procedure<Q, A> = (
  parts: ClientParts,
  request: Q,
  settings: RepeatSettings,
) => Promise<A>;

export type Options = (CallOptions & Pick<RepeatSettings, 'repeat'>) | undefined;

/** The methods of a service. A call without a request takes its options as the first argument. */
export type Service<T> = {
  [K in keyof T]: T[K] extends Procedure<infer Q, infer A>
    ? [Q] extends [undefined]
      ? (options?: CallOptions) => Promise<A>
      : (request: Q, options?: Options) => Promise<A>
    : never;
};

const CLOSE_MS = 5000;

export class Backend {
  readonly client: EtcdClient;
  mock: Mock | null = null;
  readonly #defaults: IOptions['defaultCallOptions'];
  readonly #closing = new AbortController();
  #callsInFlight = 0;

  constructor(options: Partial<IOptions>) {
    this.client = new EtcdClient(clientOptionsOf(options));
    this.#defaults = options.defaultCallOptions;
  }

  /** Aborted by close(). */
  get closed(): AbortSignal {
    return this.#closing.signal;
  }

  /** As in etcd3, calls that are in flight may finish. */
  close(): void {
    this.#closing.abort();
    if (this.#callsInFlight === 0) void this.client.close();
    else setTimeout(() => this.client.close(), CLOSE_MS).unref();
  }

  service<T extends Record<string, Procedure<never, unknown>>>(
    service: string,
    procedures: T,
  ): Service<T> {
    const methods = Object.entries(procedures).map(([method, procedure]) => {
      const call = (params: unknown, options?: Options) =>
        this.#run(procedure, { service, method, params }, options);
      return [
        method,
        'hasNoRequest' in procedure ? (options?: Options) => call({}, options) : call,
      ];
    });
    return Object.fromEntries(methods);
  }

  async #run(
    procedure: Procedure<never, unknown>,
    call: { service: string; method: string; params: unknown },
    options: Options,
  ): Promise<unknown> {
    const params = call.params as never;
    if (this.mock !== null) return this.mock.exec!(call.service, call.method, params, options);
    const defaults =
      typeof this.#defaults === 'function'
        ? this.#defaults({ ...call, isStream: false })
        : this.#defaults;
    if (this.closed.aborted) throw new ClientClosedError(CLOSED);
    this.#callsInFlight++;
    try {
      return await procedure(
        partsOfClients.get(this.client)!,
        params,
        settingsOf({ ...defaults, ...options }),
      );
    } catch (error) {
      throw translated(error);
    } finally {
      if (--this.#callsInFlight === 0 && this.closed.aborted) void this.client.close();
    }
  }
}

export function settingsOf({ deadline, repeat }: Options = {}): RepeatSettings {
  const time = deadline !== undefined && { deadlineMs: Math.max(1, Number(deadline) - Date.now()) };
  return { ...time, ...(repeat && { repeat }) };
}
