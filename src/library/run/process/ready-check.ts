// The application's port on loopback, and the requests for its ready path or port.

import { once } from 'node:events';
import type { Agent } from 'node:http';
import { type AddressInfo, connect, createServer } from 'node:net';
import { http } from '../../../core/base/system-http.ts';
import type { Unready } from '../launcher/site.ts';

/** The loopback addresses. An application that listens on `localhost` may have only the second. */
export const LOOPBACK = ['127.0.0.1', '::1'] as const;
const ANSWER_MS = 10_000;

export interface ReadyRequest {
  readonly path: string;
  /** Those of a public URL, for an application that redirects or refuses other requests. */
  readonly headers: Readonly<Record<string, string>>;
}

/** A request to $PORT, or for a program without HTTP the number of a port that must take a connection. */
export type ReadyCheck = ReadyRequest | number;

/** A status, or the reason why there is none. */
type Answer = number | 'refused' | 'silent' | 'broken';

/** Runs the ready check once. Null if the application is ready, and `refused` if nothing listens at this host. */
export async function readinessAt(
  host: string,
  port: number,
  ready: ReadyCheck,
): Promise<Unready | 'refused' | null> {
  if (typeof ready === 'number') return (await takesConnections(host, ready)) ? null : 'refused';
  const answer = await ask(host, port, ready);
  if (answer === 'refused') return answer;
  // The text is stored and logged, and a query may have a token.
  const text = problemOf(answer, ready.path.replace(/\?.*/, '?…'));
  return text === null ? null : { status: typeof answer === 'number' ? answer : null, text };
}

/** Says that nothing listens for the ready check. @param found The ports on which the application listens. */
export function silenceText(port: number, ready: ReadyCheck, found: readonly number[]): string {
  const wanted = typeof ready === 'number' ? ready : port;
  const others = found.filter(one => one !== wanted);
  const seen =
    others.length === 0
      ? '. It may still be starting, or hang'
      : `, but it listens on ${others.join(' and ')}`;
  const advice =
    typeof ready === 'number'
      ? 'The application must listen on the port of --ready, at 127.0.0.1'
      : 'The application must listen on $PORT. If it takes another variable, give its exact name to --port-variable. If it takes a flag, pass $PORT on with sh -c';
  return `nothing listens on port ${wanted} of loopback${seen}. ${advice}`;
}

function problemOf(answer: Exclude<Answer, 'refused'>, path: string): string | null {
  if (answer === 'silent') return `GET ${path} gets no answer`;
  if (answer === 'broken') return `GET ${path} gets no answer in plain HTTP`;
  if (answer >= 200 && answer < 300) return null;
  const advice =
    answer >= 500
      ? ''
      : '. --ready must be a path that answers 2xx without a login. If the application insists on its public host name or on HTTPS, give the whole public URL';
  return `GET ${path} answers ${answer}${advice}`;
}

function ask(
  host: string,
  port: number,
  ready: ReadyRequest,
  agent: Agent | false = false,
): Promise<Answer> {
  return new Promise(resolve => {
    const request = http.get({ host, port, ...ready, agent, timeout: ANSWER_MS });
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

/** Rule `connection-reuse`: whether the server answers a second request on the connection of the first. */
export async function keepsConnections(
  host: string,
  port: number,
  ready: ReadyRequest,
): Promise<boolean> {
  const agent = new http.Agent({ keepAlive: true, maxSockets: 1 });
  const create = agent.createConnection.bind(agent);
  let connections = 0;
  agent.createConnection = (...args) => {
    connections += 1;
    return create(...args);
  };
  const answers = await Promise.all([1, 2].map(() => ask(host, port, ready, agent)));
  agent.destroy();
  return connections === 1 && answers.every(answer => typeof answer === 'number');
}

export function takesConnections(host: string, port: number): Promise<boolean> {
  const { promise, resolve } = Promise.withResolvers<boolean>();
  const socket = connect({ host, port, timeout: ANSWER_MS });
  // Linux may choose the same port as the source, which connects the socket to itself.
  socket.on('connect', () => resolve(socket.localPort !== port));
  socket.on('timeout', () => resolve(false)).on('error', () => resolve(false));
  return promise.finally(() => socket.destroy());
}

/**
 * Finds a loopback port on which nothing listens. An earlier instance that still listens would take the writes (rule
 * `private-port`).
 */
export async function freePort(): Promise<number> {
  const server = createServer().listen(0, LOOPBACK[0]);
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  await once(server.close(), 'close');
  return port;
}
