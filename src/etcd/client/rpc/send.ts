// Sends one request to one server.

import { onAbort } from '../../../core/base/abort.ts';
import { Code } from '../../api/errors.ts';
import { ProtoError } from '../../api/proto-error.ts';
import type { CallOptions, ClientCall } from '../../grpc/calls.ts';
import type { GrpcChannel } from '../../grpc/client/channel.ts';
import { CallError } from '../../grpc/status.ts';
import type { Call } from './calls.ts';
import type { Endpoint } from './endpoints.ts';
import { ABORTED, Failure } from './failure.ts';

export interface Outgoing<Response> {
  readonly call: Call<never, Response>;
  readonly bytes: Uint8Array;
  readonly signal: AbortSignal | undefined;
}

export async function send<Response>(
  { call, bytes, signal }: Outgoing<Response>,
  endpoint: Endpoint,
  options: CallOptions,
): Promise<Response | Failure> {
  try {
    const channel = endpoint.channel();
    const asked =
      signal === undefined
        ? channel.request(call.path, bytes, options)
        : abortable(channel, call.path, bytes, options, signal);
    return call.decode(await asked);
  } catch (error) {
    if (error instanceof CallError) return new Failure(error.code, error.message, error.sent);
    if (!(error instanceof ProtoError)) throw error;
    return new Failure(Code.INTERNAL, `cannot decode the response: ${error.message}`, true);
  }
}

function abortable(
  channel: GrpcChannel,
  path: string,
  bytes: Uint8Array,
  options: CallOptions,
  signal: AbortSignal,
): Promise<Uint8Array> {
  if (signal.aborted) return Promise.reject(new CallError(Code.CANCELED, ABORTED, false));
  return new Promise((resolve, reject) => {
    let call: ClientCall | null = null;
    const forget = onAbort(signal, () => call?.cancel());
    // The callback may run before `call` is assigned.
    call = channel.unary(path, bytes, options, (error, answer) => {
      forget();
      if (answer === null) reject(error);
      else resolve(answer);
    });
  });
}
