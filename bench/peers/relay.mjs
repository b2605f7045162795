// Relays TCP connections on loopback with a delay. It has a process of its own, so a busy replica does not lengthen the delay.

import { once } from 'node:events';
import { connect, createServer } from 'node:net';

const HOST = '127.0.0.1';

export function open({ oneWayMs }) {
  return {
    /** Resolves to the port of a new relay to this port. */
    async relayTo(port) {
      const server = createServer({ noDelay: true }, client => {
        const target = connect({ host: HOST, port, noDelay: true });
        forward(client, target, oneWayMs);
        forward(target, client, oneWayMs);
      });
      await once(server.listen(0, HOST), 'listening');
      return server.address().port;
    },
  };
}

function forward(from, to, delayMs) {
  from.on('error', () => {});
  from.on('data', bytes => setTimeout(() => to.write(bytes), delayMs));
  from.on('close', () => setTimeout(() => to.destroy(), delayMs));
}
