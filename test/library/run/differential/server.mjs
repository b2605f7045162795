// Answers each request with a description of it. The header `Shape` chooses the form of the answer. Prints its port.

import { createServer } from 'node:http';

const server = createServer({ maxHeaderSize: 1e6 }, async (request, response) => {
  const { method, url, httpVersion, rawHeaders } = request;
  const shape = request.headers.shape;
  if (shape === 'early') return response.writeHead(413, { 'Content-Length': 0 }).end();
  if (shape === 'silent') return request.socket.destroy();
  const body = await request.toArray().catch(() => null);
  if (body === null) return;
  const lines = rawHeaders.flatMap((name, i) => (i % 2 ? [] : `${name}: ${rawHeaders[i + 1]}`));
  const seen = [`${method} ${url}`, `version: ${httpVersion}`, ...lines, '', ''].join('\n');
  const text = Buffer.concat([Buffer.from(seen, 'latin1'), ...body]);
  if (shape === 'hints') response.writeEarlyHints({ link: '</a>; rel=preload' });
  if (shape === 'bytes') response.setHeader('Set-Cookie', ['a=Jos\xc3\xa9', 'b=\xe6\x8a\xa5\xa0']);
  if (/^\d+$/.test(shape)) return response.writeHead(Number(shape)).end();
  if (shape === 'slow') await new Promise(resolve => setTimeout(resolve, 50));
  if (shape !== 'stream') response.setHeader('Content-Length', text.length);
  if (shape === 'half') return response.write(text.subarray(0, 3), () => response.destroy());
  response.write(text.subarray(0, 3));
  response.addTrailers({ Sum: '1' });
  response.end(text.subarray(3));
}).listen(0, '127.0.0.1', () => console.log(String(server.address().port)));
