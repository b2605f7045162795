// The port on loopback through which the operator's commands and scripts reach a node.

import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import { invalid } from '../../../core/base/check-options.ts';
import { messageOf } from '../../../core/base/errors.ts';
import { withSignIn } from '../../entry/admin-gate.ts';
import { processState } from '../../entry/join/process-state.ts';
import { createConsole, type HttpRequest } from '../../frameworks/console.ts';
import type { AnyStateMachine } from '../../node/interfaces/state-machine.ts';
import type { KontikiNode } from '../../node/runtime/node.ts';
import { libsqlHandler } from '../../sqlite/drivers/libsql/handler.ts';
import { ignoreServer } from './find-servers.ts';
import { hasDatabase } from './sqlite-node.ts';

const HOST = '127.0.0.1';
const LIBSQL_PATH = /^\/v[23]/;

/** Serves the console, and with a token and a database libSQL's protocol, until the node closes. */
export async function openAdminPort(
  node: KontikiNode<AnyStateMachine>,
  port: number,
  token: string | undefined,
): Promise<void> {
  const authorize = (request: HttpRequest): boolean => isAdminHost(request, port);
  const joined = processState()
    .joined.values()
    .find(({ opened }) => opened === node);
  const console = createConsole(node, { authorize, admin: true });
  const admin = withSignIn(console, port, joined?.options.secret);
  const sql = token !== undefined && hasDatabase(node) ? libsqlHandler(node, { token }) : null;
  await serveOnAdminPort(node, port, (request, response) => {
    if (sql !== null && LIBSQL_PATH.test(request.url!)) sql(request, response);
    else admin(request, response);
  });
}

/** A web page can reach loopback through a DNS name of its own, which then stands in this header. */
export function isAdminHost({ headers }: HttpRequest, port: number): boolean {
  return headers['host'] === `${HOST}:${port}`;
}

export async function serveOnAdminPort(
  node: Pick<KontikiNode, 'closed'>,
  port: number,
  listener: RequestListener,
): Promise<void> {
  const server = createServer(listener);
  ignoreServer(server);
  await once(server.listen(port, HOST), 'listening').catch(error => {
    throw invalid(
      `the admin port can't be opened: ${messageOf(error)}. Give each process of this machine its own adminPort (KONTIKI_ADMIN_PORT).`,
    );
  });
  const close = (): void => server.close().closeAllConnections();
  node.closed.then(close, close);
}
