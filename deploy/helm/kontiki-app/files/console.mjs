// Calls a pod's admin port. That listens only on loopback, so the call goes through Kubernetes' port forwarding.

import { authorization, origin, pod } from './api.mjs';

const TIMEOUT_MS = 30_000;
/** Each message begins with its channel. The first message of a channel has only the port. */
const DATA = 0;

/** Resolves to the answer of the console's JSON API. With `args`, the call is a command. */
export async function callConsole(name, port, call, args) {
  const body = args === undefined ? '' : JSON.stringify(args);
  // With HTTP/1.0, the answer is not chunked, and ends with the connection.
  const request = [
    `${args === undefined ? 'GET' : 'POST'} /_api/${call} HTTP/1.0`,
    `Host: 127.0.0.1:${port}`,
    'Content-Type: application/json',
    `Content-Length: ${Buffer.byteLength(body)}`,
    'X-Kontiki-Console: 1',
    '',
    body,
  ].join('\r\n');
  const response = await exchange(name, port, request);
  const [, status, text] = /^HTTP\/1\.\d (\d+).*?\r\n\r\n(.*)$/s.exec(response) ?? [];
  if (status === undefined)
    throw new Error(
      `the admin port ${port} of ${name} does not answer. If the program sets adminPort, give the chart the same value.`,
    );
  const answer = JSON.parse(text);
  if (status !== '200') throw new Error(`${name} answers: ${answer.error?.message}`);
  return answer;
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
