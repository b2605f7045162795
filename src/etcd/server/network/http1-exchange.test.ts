import { Duplex } from 'node:stream';
import { expect, test } from 'vitest';
import { HeldBytes } from '../../grpc/http2/held-bytes.ts';
import { httpSockets } from './listen.ts';

test('writes of one tick stay separate chunks, and the connection serves the next request', async () => {
  let sent = '';
  const socket = new Duplex({
    read() {},
    write(chunk, _encoding, done) {
      sent += chunk;
      done();
    },
  });
  const http = httpSockets(exchange => {
    for (const text of ['one', '', 'twö']) exchange.write(text);
    exchange.beginChunk!(10);
    for (const text of ['long', ' ', 'piece', 'next']) exchange.write(text);
    exchange.end(exchange.path === '/a' ? 'last' : '');
  }, new HeldBytes(1e9));
  http.accept(socket);
  socket.push('GET /a HTTP/1.1\r\nHost: x\r\n\r\nGET /b HTTP/1.1\r\nHost: x\r\n\r\n');
  const chunks = '3\r\none\r\n4\r\ntwö\r\na\r\nlong piece\r\n4\r\nnext\r\n';
  await expect
    .poll(() => sent.split(/HTTP\/1\.1 200 OK.*?\r\n\r\n/s))
    .toEqual(['', `${chunks}4\r\nlast\r\n0\r\n\r\n`, `${chunks}0\r\n\r\n`]);
  http.close();
});
