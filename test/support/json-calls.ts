// A call of the API as its route and its request in JSON, made by gRPC or through the gateway.

import http from 'node:http';
import https from 'node:https';
import { connect } from 'node:tls';
import { GrpcChannel } from '../../src/etcd/grpc/client/channel.ts';
import { fromJson } from '../../src/etcd/server/gateway/from-json.ts';
import { ROUTES, type Route } from '../../src/etcd/server/gateway/routes.ts';
import { toJson } from '../../src/etcd/server/gateway/to-json.ts';
import { until } from './process-wait.ts';

export interface Door {
  readonly way: 'gRPC' | 'gateway';
  /** host:port */
  readonly endpoint: string;
  readonly tls?: { readonly ca: Buffer; readonly cert: Buffer; readonly key: Buffer } | undefined;
  readonly metadata?: Readonly<Record<string, string>>;
}

/** A message, or `{ code, message }` of an error. */
// biome-ignore lint/suspicious/noExplicitAny: its shape depends on the route, so the test says what it expects
export type Json = any;
type Tell = (answer: Json) => void;

export const b64 = (text: string): string => Buffer.from(text).toString('base64');

/** Resolves to the first answer. */
export function ask(door: Door, route: string | Route, request: object = {}): Promise<Json> {
  return new Promise(resolve => {
    const close = begin(door, route, request, answer => {
      resolve(answer);
      queueMicrotask(() => close());
    });
  });
}

/** Rejects on a refusal. */
export async function must(door: Door, route: string | Route, request: object = {}): Promise<Json> {
  const answer = await ask(door, route, request);
  if ('code' in answer) throw new Error(`${JSON.stringify(route)}: ${answer.message}`);
  return answer;
}

export function follow(
  door: Door,
  route: string,
  request: object,
): Disposable & { next(): Promise<Json> } {
  const answers: Json[] = [];
  const close = begin(door, route, request, answer => answers.push(answer));
  return { next: () => until(`${route} answers`, () => answers.shift()), [Symbol.dispose]: close };
}

export async function signedIn(door: Door, name: string, password = 'secret'): Promise<Door> {
  const { token } = await must({ ...door, metadata: {} }, 'auth/authenticate', { name, password });
  return { ...door, metadata: { token } };
}

/** A user with the password "secret" and a role of its name. */
export async function addUser(door: Door, name: string, ...permissions: object[]): Promise<void> {
  await must(door, 'auth/user/add', { name, password: 'secret' });
  await must(door, 'auth/role/add', { name });
  await must(door, 'auth/user/grant', { user: name, role: name });
  for (const perm of permissions) await must(door, 'auth/role/grant', { name, perm });
}

function begin(door: Door, route: string | Route, request: object, tell: Tell): () => void {
  const body = JSON.stringify(request);
  if (typeof route !== 'string') return byGrpc(door, route, body, tell);
  return door.way === 'gRPC'
    ? byGrpc(door, ROUTES.get(route)!, body, tell)
    : byGateway(door, route, body, tell);
}

function byGrpc(
  { endpoint, tls, metadata = {} }: Door,
  route: Route,
  body: string,
  tell: Tell,
): () => void {
  const channel = GrpcChannel.connect(
    endpoint,
    tls && {
      connect: target => connect({ ...target, ...tls, ALPNProtocols: ['h2'] }),
      connectEvent: 'secureConnect',
    },
  );
  const call = channel.stream(route.path, { metadata });
  call.onMessage = message => tell(JSON.parse([...toJson(route.response, message)].join('')));
  call.onEnd = error => error && tell({ code: error.code, message: error.message });
  call.send(fromJson(route.request, body));
  call.halfClose();
  return () => channel.close();
}

function byGateway(
  { endpoint, tls, metadata = {} }: Door,
  route: string,
  body: string,
  tell: Tell,
): () => void {
  const headers = Object.fromEntries(
    Object.entries(metadata).map(([name, value]) => [`grpc-metadata-${name}`, value]),
  );
  const url = `${tls ? 'https' : 'http'}://${endpoint}/v3/${route}`;
  const request = (tls ? https : http).request(
    url,
    { method: 'POST', headers, ...tls },
    response => {
      let rest = '';
      response.setEncoding('utf8').on('data', text => {
        const lines = (rest + text).split('\n');
        rest = lines.pop()!;
        for (const line of lines) tell(answerIn(line));
      });
      response.on('end', () => rest && tell(answerIn(rest)));
    },
  );
  request.on('error', ({ message }) => tell({ code: -1, message })).end(body);
  return () => request.destroy();
}

export function answerIn(line: string): Json {
  const answer = JSON.parse(line);
  const { code, message } = typeof answer.error === 'object' ? answer.error : answer;
  return code === undefined ? (answer.result ?? answer) : { code, message };
}
