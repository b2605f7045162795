// Calls a pod's admin port. That listens only on loopback, so the call goes through Kubernetes' port forwarding.

import { createHmac, scryptSync } from 'node:crypto';
import { authorization, origin, pod } from './api.mjs';

const TIMEOUT_MS = 30_000;
/** Each message begins with its channel. The first message of a channel has only the port. */
const DATA = 0;

/**
 * Resolves to the answer of the console's JSON API. With `args`, the call is a command.
 * @param readSecret Resolves to the members' secret.
 */
export async function callConsole(name, port, readSecret, call, args) {
  let response = await send(name, port, call, args, []);
  if (response.challenge !== undefined) {
    const proof = proofOf(await readSecret(), port, response.challenge);
    response = await send(name, port, call, args, [`X-Kontiki-Proof: ${proof}`]);
  }
  if (response.challenge !== undefined)
    throw new Error(
      `${name} does not accept the secret of the release. Restart the pods if the Secret has changed, and let the program take its secret from KONTIKI_SECRET.`,
    );
  if (response.status !== '200')
    throw new Error(`${name} answers: ${response.answer.error?.message}`);
  return response.answer;
}

/** Has a proof for each line of the secret, as src/core/replica/system-admin-proof.ts defines it. */
function proofOf(secret, port, challenge) {
  const lines = secret.split('\n').map(line => line.trim());
  const proofs = lines.filter(Boolean).map(line =>
    createHmac('sha256', scryptSync(line, 'kontiki members', 32))
      .update(`kontiki admin 127.0.0.1:${port} ${challenge}`)
      .digest('hex'),
  );
  return [challenge, ...proofs].join(' ');
}

async function send(name, port, call, args, headers) {
  const body = args === undefined ? '' : JSON.stringify(args);
  // With HTTP/1.0, the answer is not chunked, and ends with the connection.
  const request = [
    `${args === undefined ? 'GET' : 'POST'} /_api/${call} HTTP/1.0`,
    `Host: 127.0.0.1:${port}`,
    'Content-Type: application/json',
    `Content-Length: ${Buffer.byteLength(body)}`,
    'X-Kontiki-Console: 1',
    ...headers,
    '',
    body,
  ].join('\r\n');
  const response = await exchange(name, port, request);
  const [, status, head, text] = /^HTTP\/1\.\d (\d+)(.*?)\r\n\r\n(.*)$/s.exec(response) ?? [];
  if (status === undefined)
    throw new Error(
      `the admin port ${port} of ${name} does not answer. If the program sets adminPort, give the chart the same value.`,
    );
  const challenge = /^x-kontiki-challenge: (\S+)/im.exec(head)?.[1];
  return { status, challenge, answer: JSON.parse(text) };
}

/** Resolves to all that the port has sent, which is nothing if it can't be reached. */
function exchange(name, port, request) {
  const url = `${origin.replace('https', 'wss')}${pod(name)}/portforward?ports=${port}`;
  const headers = { authorization: authorization() };
  const socket = new WebSocket(url, { protocols: ['v4.channel.k8s.io'], headers });
  socket.binaryType = 'arraybuffer';
  const chunks = [];
  socket.onopen = () => socket.send(Buffer.concat([Buffer.of(DATA), Buffer.from(request)]));
  socket.onmessage = ({ data }) => {
    const message = Buffer.from(data);
    if (message[0] === DATA) chunks.push(message.subarray(1));
  };
  return new Promise(resolve => {
    const end = () => {
      clearTimeout(timer);
      resolve(Buffer.concat(chunks.slice(1)).toString());
    };
    const timer = setTimeout(end, TIMEOUT_MS);
    socket.onclose = socket.onerror = end;
  });
}
