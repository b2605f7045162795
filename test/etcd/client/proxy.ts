// An HTTP/2 proxy on loopback that treats a client as load balancers do on a bad day. It allows four streams, delays
// calls, refuses every seventh, and resets reads, watches and renewals: often at first, then ever more rarely.

import { once } from 'node:events';
import {
  type ClientHttp2Session,
  connect,
  constants,
  createServer,
  type IncomingHttpHeaders,
  type ServerHttp2Stream,
} from 'node:http2';
import type { AddressInfo, Socket } from 'node:net';

const { NGHTTP2_CANCEL, NGHTTP2_ENHANCE_YOUR_CALM, NGHTTP2_REFUSED_STREAM } = constants;
const RESETS = [NGHTTP2_CANCEL, NGHTTP2_ENHANCE_YOUR_CALM, constants.NGHTTP2_INTERNAL_ERROR];
const ignore = () => {};

export class RoughProxy {
  endpoint = '';
  #resets = 0;
  /** The next put or transaction reaches the server, and the connection is cut in place of its answer. */
  losesNextAnswer = false;
  readonly #server = createServer({ settings: { maxConcurrentStreams: 4 } });
  readonly #sockets = new Set<Socket>();
  #calls = 0;
  /** Of answers that may be reset. Each power of two is; a test sets it to 0 to begin anew. */
  pieces = 0;

  static async to(target: string): Promise<RoughProxy> {
    const proxy = new RoughProxy();
    const server = proxy.#server;
    server.on('connection', (socket: Socket) => proxy.#sockets.add(socket));
    server.on('session', session => {
      const upstream = connect(`http://${target}`).on('error', ignore);
      session.on('error', ignore).on('close', () => upstream.destroy());
      session.on('stream', (stream, headers) => proxy.#accept(stream, headers, upstream));
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    proxy.endpoint = `127.0.0.1:${(server.address() as AddressInfo).port}`;
    return proxy;
  }

  cut(): void {
    for (const socket of this.#sockets) socket.destroy();
    this.#sockets.clear();
  }

  close(): void {
    this.cut();
    this.#server.close();
  }

  #accept(
    stream: ServerHttp2Stream,
    headers: IncomingHttpHeaders,
    upstream: ClientHttp2Session,
  ): void {
    stream.on('error', ignore);
    const isSnapshot = headers[':path']!.endsWith('Snapshot');
    if (++this.#calls % 7 === 0 && !isSnapshot) return stream.close(NGHTTP2_REFUSED_STREAM);
    setTimeout(() => {
      if (!stream.destroyed && !upstream.destroyed) this.#forward(stream, headers, upstream);
    }, this.#calls % 4);
  }

  #forward(
    stream: ServerHttp2Stream,
    headers: IncomingHttpHeaders,
    upstream: ClientHttp2Session,
  ): void {
    const call = upstream.request(headers).on('error', () => stream.close(NGHTTP2_CANCEL));
    const isOpen = () => !stream.closed && !stream.destroyed;
    let trailers = {};
    stream.pipe(call);
    stream.on('close', () => call.close(NGHTTP2_CANCEL));
    stream.on('wantTrailers', () => isOpen() && stream.sendTrailers(trailers));
    call.on('response', head => {
      const endStream = 'grpc-status' in head;
      if (isOpen()) stream.respond(head, { endStream, waitForTrailers: !endStream });
    });
    call.on('trailers', received => {
      trailers = received;
    });
    call.on('data', (piece: Buffer) => isOpen() && this.#pass(piece, stream, headers[':path']!));
    call.on('end', () => stream.end());
  }

  #pass(piece: Buffer, stream: ServerHttp2Stream, path: string): void {
    if (this.losesNextAnswer && /\/(Put|Txn)$/.test(path)) {
      this.losesNextAnswer = false;
      return this.cut();
    }
    // Pieces of large answers pass, or no such answer would ever be whole.
    const mayReset = /\/(Range|Watch|LeaseKeepAlive)$/.test(path) && piece.length < 200;
    if (mayReset && Number.isInteger(Math.log2(++this.pieces)))
      stream.close(RESETS[this.#resets++ % RESETS.length]);
    else stream.write(piece);
  }
}
