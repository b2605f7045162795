// The exchange in which both ends of a loopback connection prove that they have the private secret. Other users can
// neither read nor change such a connection, so it needs no encryption. They can listen at a free port and pass a
// connection on, so each proof names the endpoint that was dialed.
//
//   dialer     a probe's hello that expects PROOF_REQUEST, which a node without the private secret answers as any probe
//   acceptor   CHALLENGE, its nonce
//   dialer     its nonce, a proof for each of its secrets, zeros up to PRIVATE_SECRETS_MAX proofs
//   acceptor   a proof for the secret that both have, or zeros

import { randomBytes } from 'node:crypto';
import type { Socket } from 'node:net';
import { NO_NODE } from '../../engine/raft/types.ts';
import { encodeHello, HELLO_BYTES } from '../../engine/wire/handshake.ts';
import { FORMATS_MIN, WIRE_VERSION } from '../../engine/wire/message.ts';
import { isProof, PRIVATE_SECRETS_MAX, PROOF_BYTES, proofOf } from '../../tls/private-secret.ts';

const CHALLENGE = Buffer.from('KTKPROOF');
const NONCE_BYTES = HELLO_BYTES - CHALLENGE.length;
const PROOFS_BYTES = PRIVATE_SECRETS_MAX * PROOF_BYTES;

export const PROOF_REQUEST = encodeHello({
  versionMin: FORMATS_MIN,
  versionMax: WIRE_VERSION,
  clusterId: 0,
  nodeId: NO_NODE,
  expected: Number.MAX_SAFE_INTEGER,
  purpose: 'question',
  refusal: null,
  introduction: null,
});

/**
 * Whether the head of a hello asks for a proof of the private secret. Compares only the purpose and the expected node,
 * because other releases name other versions.
 */
export function isProofRequest(head: Buffer): boolean {
  return head.subarray(6, 32).equals(PROOF_REQUEST.subarray(6, 32));
}

export function isChallenge(head: Buffer): boolean {
  return head.subarray(0, CHALLENGE.length).equals(CHALLENGE);
}

/** The dialer's part, once the challenge has arrived. Resolves to whether the acceptor has one of `secrets`. */
export async function answerChallenge(socket: Socket, secrets: Buffer[]): Promise<boolean> {
  const challenge = await take(socket, HELLO_BYTES);
  const nonce = randomBytes(NONCE_BYTES);
  const endpoint = `${socket.remoteAddress} ${socket.remotePort}`;
  const said = statementsOf(endpoint, challenge, nonce);
  const proofs = secrets.map(secret => proofOf(secret, said.dialer));
  socket.write(Buffer.concat([nonce, ...proofs], NONCE_BYTES + PROOFS_BYTES));
  const answer = await take(socket, PROOF_BYTES);
  return secrets.some(secret => isProof(answer, secret, said.acceptor));
}

/**
 * The acceptor's part, once the request has arrived. Resolves to whether the dialer has one of `secrets`.
 * @param endpoints Those that lead to this node, each as `IP PORT`.
 */
export async function challenge(
  socket: Socket,
  secrets: Buffer[],
  endpoints: readonly string[],
): Promise<boolean> {
  await take(socket, HELLO_BYTES);
  const sent = Buffer.concat([CHALLENGE, randomBytes(NONCE_BYTES)]);
  socket.write(sent);
  const answer = await take(socket, NONCE_BYTES + PROOFS_BYTES);
  const proofs = Array.from({ length: PRIVATE_SECRETS_MAX }, (_, i) =>
    answer.subarray(NONCE_BYTES + i * PROOF_BYTES).subarray(0, PROOF_BYTES),
  );
  for (const endpoint of endpoints) {
    const said = statementsOf(endpoint, sent, answer.subarray(0, NONCE_BYTES));
    const common = secrets.find(secret => proofs.some(one => isProof(one, secret, said.dialer)));
    if (common === undefined) continue;
    socket.write(proofOf(common, said.acceptor));
    return true;
  }
  socket.write(Buffer.alloc(PROOF_BYTES));
  return false;
}

function statementsOf(endpoint: string, challenge: Buffer, nonce: Buffer) {
  const connection = `${endpoint} ${challenge.toString('hex')} ${nonce.toString('hex')}`;
  return { dialer: `kontiki dialer ${connection}`, acceptor: `kontiki acceptor ${connection}` };
}

/** Resolves to the next bytes, which stay in the paused socket. Never settles if the socket closes first. */
export function peek(socket: Socket, bytes: number): Promise<Buffer> {
  return new Promise(resolve => {
    let held = Buffer.alloc(0);
    const onData = (chunk: Buffer): void => {
      held = Buffer.concat([held, chunk]);
      if (held.length < bytes) return;
      socket.pause().off('data', onData).unshift(held);
      resolve(held.subarray(0, bytes));
    };
    socket.on('data', onData).resume();
  });
}

async function take(socket: Socket, bytes: number): Promise<Buffer> {
  const head = await peek(socket, bytes);
  socket.read(bytes);
  return head;
}
