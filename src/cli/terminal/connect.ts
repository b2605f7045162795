// Creates the etcd client that all commands use.

import { EtcdClient } from '../../etcd/client/client.ts';
import { ClientError } from '../../etcd/client/client-error.ts';
import type { ClientAuth } from '../../etcd/client/rpc/auth-token.ts';
import type { ClientTls } from '../../etcd/client/rpc/tls.ts';
import { usageError } from './report.ts';

export interface Credentials {
  readonly tls?: ClientTls | undefined;
  readonly auth?: ClientAuth | undefined;
}

/** Creates a client, which opens no connection yet. Throws a CliError if an endpoint is malformed. */
export function connect(
  endpoints: readonly string[],
  deadlineMs: number,
  { tls, auth }: Credentials,
): EtcdClient {
  try {
    // With this header, a server without a leader fails the call immediately, so it is known not to be applied.
    const metadata = { hasleader: 'true' };
    return new EtcdClient({
      endpoints,
      deadlineMs,
      metadata,
      ...(tls && { tls }),
      ...(auth && { auth }),
    });
  } catch (error) {
    if (!(error instanceof ClientError)) throw error;
    throw usageError(`${error.text}.`, [
      'an endpoint is host:port, http://host:port or https://host:port',
    ]);
  }
}
