// The hook of the chart for applications signs in at a real admin port. A socket stands for Kubernetes' port forwarding.

import { once } from 'node:events';
import { createServer } from 'node:http';
import { connect, type Socket } from 'node:net';
import { expect, test, vi } from 'vitest';
import { callConsole } from '../../../deploy/helm/kontiki-app/files/console.mjs';
import { withSignIn } from '../../../src/library/entry/admin-gate.ts';
import { freePorts } from '../../support/process-ports.ts';

vi.mock('../../../deploy/helm/kontiki-app/files/api.mjs', () => ({
  origin: 'https://kubernetes',
  authorization: () => '',
  pod: (name: string) => `/${name}`,
}));

const SECRET = 'the secret of this release';

class Forward {
  readonly #socket: Socket;
  onopen = () => {};
  onclose = () => {};
  onmessage = (_: { data: Buffer }) => {};

  constructor(url: string) {
    const receive = (bytes: Buffer) =>
      this.onmessage({ data: Buffer.concat([Buffer.of(0), bytes]) });
    this.#socket = connect(Number(new URL(url).searchParams.get('ports')), '127.0.0.1', () => {
      receive(Buffer.alloc(2));
      this.onopen();
    });
    this.#socket.on('data', receive).on('close', () => this.onclose());
  }

  send(message: Buffer): void {
    this.#socket.write(message.subarray(1));
  }
}

test.each([
  ['its secret', `${SECRET}\n`, 'true'],
  ['a secret that is being changed', `the next secret of this release\n${SECRET}`, 'true'],
  ['another secret', 'the secret of another release', 'does not accept the secret'],
])('with %s', async (_, secret, expected) => {
  vi.stubGlobal('WebSocket', Forward);
  const [port] = (await freePorts(1)) as [number];
  const answer: Parameters<typeof withSignIn>[0] = (_, response) => response.end('true');
  await using server = createServer(withSignIn(answer, port, SECRET));
  await once(server.listen(port, '127.0.0.1'), 'listening');
  const call = callConsole('shop-0', port, async () => secret, 'scale-down', { keep: 'shop-0' });
  expect(await call.then(String, String)).toContain(expected);
});
