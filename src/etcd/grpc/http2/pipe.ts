// An in-memory socket pair, for a client in the same process as its server. HTTP/2 flow control bounds the buffering.

import { Duplex } from 'node:stream';

export function socketPair(): [Duplex, Duplex] {
  const pair: [Duplex, Duplex] = [socketTo(() => pair[1]), socketTo(() => pair[0])];
  return pair;
}

/** Delivers data to the other side asynchronously, as a real socket does. */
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
