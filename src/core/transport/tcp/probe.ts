// Probes an address: both sides exchange hellos, and the connection is closed. A new node uses this to learn whether a
// cluster exists, and a leader to learn which node listens at an address that an operator gave.

import { NO_NODE } from '../../engine/raft/types.ts';
import { WireError } from '../../engine/wire/bytes.ts';
import { decodeHello, encodeHello } from '../../engine/wire/handshake.ts';
import { FORMATS_MIN } from '../../engine/wire/message.ts';
import type { Answer } from '../../engine/wire/transport.ts';
import { parseAddress } from '../address.ts';
import type { Socket, SocketError } from './connections.ts';
import { HelloReader, hello, isOtherCluster, problemOf } from './handshake.ts';
import type { LinkHost } from './host.ts';
import { formatProblem, HUNG_UP, socketProblem } from './problems.ts';
import { scopeProblem } from './scope.ts';

const RESETS: ReadonlySet<string | undefined> = new Set(['ECONNRESET', 'EPIPE']);

/**
 * Asks which node answers at an address, over each route to it. Calls `answered` exactly once, and never before this
 * function returns.
 */
export function probe(host: LinkHost, address: string, answered: (answer: Answer) => void): void {
  const routes = host.routesTo(address);
  const answers: Answer[] = [];
  let isAnswered = false;
  const onAnswer = (answer: Answer) => {
    answers.push(answer);
    if (isAnswered || (answer.problem !== null && answers.length < routes.length)) return;
    isAnswered = true;
    const reached = answers.findLast(one => one.problem === null || one.isThere);
    const best =
      reached ?? answers.findLast(one => one.problem !== null && !one.isRefused) ?? answer;
    // A route that is silent may lead to a running node.
    const areAllClosed = answers.every(
      one => one.problem !== null && (one.isRefused || one.isReset),
    );
    answered(
      best.problem !== null && best.isReset && !areAllClosed ? { ...best, isReset: false } : best,
    );
  };
  // Probe all routes at once: on a network that drops packets, each attempt takes a whole timeout.
  for (const route of routes) probeRoute(host, route, onAnswer);
}

/**
 * Probes an address over one route.
 * @param ip Replaces the lookup of the address's host.
 */
export function probeRoute(
  host: LinkHost,
  address: string,
  answered: (answer: Answer) => void,
  ip?: string,
): void {
  let target: ReturnType<typeof parseAddress>;
  try {
    target = parseAddress(address);
  } catch (error) {
    queueMicrotask(() => answered({ problem: (error as Error).message }));
    return;
  }
  const dial = { ...target, ip, peer: NO_NODE };
  const socket = host.sockets.dial({ ...dial, purpose: 'question' }, () => {
    const question = { expected: NO_NODE, purpose: 'question', refusal: null } as const;
    const self = host.self.isClient ? { ...host.self, doorkeeper: null } : host.self;
    socket.write(encodeHello(hello(self, question)));
  });
  host.track(socket);
  let isThere = false;
  // The TCP connect precedes any failure of certificates or secrets, so it shows that a process is listening.
  socket.once('connect', () => {
    isThere = true;
  });
  let isOver = false;
  const finish = (answer: Answer) => {
    if (isOver) return;
    isOver = true;
    deadline.cancel();
    socket.destroy();
    answered(answer.problem === null ? answer : { ...answer, isThere });
  };
  const deadline = host.clock.after(host.limits.handshakeTimeoutMs, () => {
    finish({ problem: 'no answer in time; is a firewall in between, or the node stalled?' });
  });
  const reader = new HelloReader();
  socket.on('data', (chunk: Uint8Array) => {
    try {
      const read = reader.push(chunk);
      if (read !== null) finish(answerOf(host, socket, read.hello));
    } catch (error) {
      if (!(error instanceof WireError)) throw error;
      finish({ problem: `it answered with an invalid handshake: ${error.message}` });
    }
  });
  const unanswered = () => !socket.bytesRead && { isReset: true };
  socket.on('error', error => {
    const problem = formatProblem(socketProblem(error));
    const isReset = RESETS.has(error.code) && unanswered();
    finish({ problem, ...(isRefusal(error) && { isRefused: true }), ...isReset });
  });
  socket.on('close', () => finish({ problem: HUNG_UP, ...unanswered() }));
}

/** Whether a connection was refused. A name with several IP addresses fails with one error for each, and all must be refusals. */
export function isRefusal(error: Error): boolean {
  const errors: unknown[] = error instanceof AggregateError ? error.errors : [error];
  return errors.every(one => (one as SocketError).code === 'ECONNREFUSED');
}

function answerOf(host: LinkHost, socket: Socket, bytes: Uint8Array): Answer {
  const theirs = decodeHello(bytes);
  const { nodeId: node, clusterId, introduction, refusal } = theirs;
  const unproven = host.keyProblem(socket, theirs, 'dialed') ?? scopeProblem(theirs, host.self);
  if (unproven !== null) return { problem: unproven };
  if (refusal === 'cluster') host.onHello(theirs);
  if (refusal !== null || introduction === null || theirs.versionMax < FORMATS_MIN) {
    const problem = problemOf(theirs, host.self, node) ?? 'it does not identify itself';
    return { problem, ...(isOtherCluster(theirs, host.self) && { isOtherCluster: true }) };
  }
  return {
    node,
    clusterId,
    introduction,
    problem: null,
    doubt: host.certificateProblem(socket, theirs),
  };
}
