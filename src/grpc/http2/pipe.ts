// Two sockets in memory, for a client in the process of its server. The windows of HTTP/2 bound what is between.

import { Duplex } from 'node:stream';

export function socketPair(): [Duplex, Duplex] {
  const pair: [Duplex, Duplex] = [socketTo(() => pair[1]), socketTo(() => pair[0])];
  return pair;
}

/** The other side hears of everything later, as from a real socket. */
function socketTo(other: () => Duplex): Duplex {
  const pass = (chunk: Buffer | null, done: () => void): void =>
    process.nextTick(() => {
      other().push(chunk);
      done();
    });
  const socket = new Duplex({
    read() {},
    write: (chunk, _, done) => pass(chunk, done),
    final: done => pass(null, done),
  });
  return socket.once('close', () => other().destroy());
}
