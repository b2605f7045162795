// The application's port on loopback, and the requests for its ready path.

import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { http } from '../../../core/base/system-http.ts';

/** An application that listens on `localhost` may have only the second. */
export const LOOPBACK = ['127.0.0.1', '::1'] as const;
const ANSWER_MS = 10_000;

export interface ReadyRequest {
  readonly path: string;
  /** Those of a public URL, for an application that redirects or refuses other requests. */
  readonly headers: Readonly<Record<string, string>>;
}

/** A status, or the reason why there is none. */
export type Answer = number | 'refused' | 'silent' | 'broken';

export function ask(host: string, port: number, ready: ReadyRequest): Promise<Answer> {
  return new Promise(resolve => {
    const request = http.get({ host, port, ...ready, agent: false, timeout: ANSWER_MS });
    request.on('response', answer => {
      resolve(answer.statusCode!);
      answer.on('error', () => {}).resume();
    });
    request.on('timeout', () => {
      resolve('silent');
      request.destroy();
    });
    request.on('error', (error: NodeJS.ErrnoException) =>
      resolve(error.syscall === 'connect' ? 'refused' : 'broken'),
    );
  });
}

/** Rule 2: an earlier instance that still listens would take the writes. */
export async function freePort(): Promise<number> {
  const server = createServer().listen(0, LOOPBACK[0]);
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  await once(server.close(), 'close');
  return port;
}
