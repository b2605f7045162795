// Clients over TLS: who is let in, what each client speaks, and certificates that change while the server
// runs.

import { once } from 'node:events';
import { copyFileSync, readFileSync } from 'node:fs';
import http2 from 'node:http2';
import https from 'node:https';
import net from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import tls from 'node:tls';
import { Etcd3 } from 'etcd3';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { type ClientTls, EtcdClient } from '../../../src/etcd/client/index.ts';
import { CONFIG_DEFAULTS, type TlsConfig } from '../../../src/etcd/server/config/config.ts';
import { silentLogger } from '../../../src/etcd/server/config/logger.ts';
import { EtcdServer } from '../../../src/etcd/server/server.ts';
import { Authority, hasOpenssl, type Issued } from '../../support/certificates.ts';
import { Etcdctl, hasEtcdctl } from '../../support/process-etcdctl.ts';
import { freePorts, removeDirectory, temporaryDirectory } from '../../support/process-ports.ts';
import { onQuietMachine } from '../../support/proof.ts';

let dir: string;
let authority: Authority;
let served: Issued;
let own: Issued;
const closing: (() => unknown)[] = [];

beforeEach(() => {
  dir = temporaryDirectory();
  closing.push(() => removeDirectory(dir));
  authority = new Authority(dir);
  served = authority.issue('server', ['127.0.0.1', 'localhost']);
  own = authority.issue('client');
});

afterEach(async () => {
  for (const close of closing.splice(0).reverse()) await close();
});

/** A server with one https URL and, before it, a plain one. */
async function serve(
  files: TlsConfig['files'],
  more: Partial<TlsConfig> = {},
  listenClientUrls = ['http://127.0.0.1:0', 'https://127.0.0.1:0'],
) {
  const peer = 'http://127.0.0.1:0';
  const server = await EtcdServer.start(
    {
      ...CONFIG_DEFAULTS,
      dataDir: join(dir, 'data'),
      listenClientUrls,
      listenPeerUrls: [peer],
      initialAdvertisePeerUrls: [peer],
      clientTls: { files, selfSignedYears: 1, minVersion: 'TLSv1.2', ...more },
    },
    silentLogger,
  );
  closing.push(() => server.stop());
  await server.ready;
  const [plain, secure] = server.clientUrls as [string, string];
  return { plain, secure };
}

function pemOf({ certFile, keyFile }: Issued) {
  return { cert: readFileSync(certFile), key: readFileSync(keyFile) };
}

function clientOf(endpoint: string, settings?: ClientTls): EtcdClient {
  const client = new EtcdClient({ endpoints: [endpoint], deadlineMs: 700, tls: settings ?? {} });
  closing.push(() => client.close());
  return client;
}

/** What the endpoint speaks with a client that offers these. */
function spoken(url: string, offers: string[], more: tls.ConnectionOptions = {}): Promise<string> {
  const { hostname: host, port } = new URL(url);
  const ca = readFileSync(authority.certFile);
  return new Promise((resolve, reject) => {
    const socket = tls.connect({ host, port: Number(port), ca, ALPNProtocols: offers, ...more });
    socket.once('secureConnect', () => {
      resolve(`${socket.alpnProtocol || 'nothing'} ${socket.getProtocol()}`);
      socket.destroy();
    });
    socket.once('error', reject);
  });
}

describe.skipIf(!hasOpenssl())('clients over TLS', () => {
  let ca: Buffer;
  beforeEach(() => {
    ca = readFileSync(authority.certFile);
  });

  test('plain and secure URLs are served at once', async () => {
    const { plain, secure } = await serve(served);
    await clientOf(secure, { ca }).put('k', 'v');
    expect((await clientOf(plain).get('k'))?.value).toEqual(new Uint8Array([118]));
    await expect(clientOf(secure).get('k')).rejects.toThrow('not from a trusted CA');
    const elsewhere = clientOf(secure, { ca, serverName: 'elsewhere' }).get('k');
    await expect(elsewhere).rejects.toThrow("the server's certificate does not name this host");
    await expect(clientOf(plain.replace('http:', 'https:'), { ca }).get('k')).rejects.toThrow();
    await expect(clientOf(secure.replace('https:', 'http:')).get('k')).rejects.toThrow();
  });

  test('serverName may be an IP address', async () => {
    const { secure } = await serve(authority.issue('tunnelled', ['127.0.0.9']));
    await clientOf(secure, { ca, serverName: '127.0.0.9' }).put('k', 'v');
    const other = clientOf(secure, { ca, serverName: '127.0.0.8' }).get('k');
    await expect(other).rejects.toThrow("the server's certificate does not name this host");
  });

  test('http and https share a port, and a silent connection does not delay the stop', async () => {
    const [port] = await freePorts(1);
    const urls = [`https://127.0.0.1:${port}`, `http://127.0.0.1:${port}`];
    const { plain: secure, secure: plain } = await serve(served, {}, urls);
    expect([secure, plain]).toEqual(urls);
    net.connect(port!, '127.0.0.1').on('error', () => {});
    await clientOf(secure, { ca }).put('k', 'v');
    expect((await clientOf(plain).get('k'))?.value).toEqual(new Uint8Array([118]));
    expect((await fetch(`${plain}/health`)).status).toBe(200);
    const [answer] = await once(https.get(`${secure}/health`, { ca }), 'response');
    expect(await text(answer)).toContain('"health":"true"');
  });

  test('a client that can speak h2 gets it, and others HTTP/1.1', async () => {
    const { secure } = await serve(served);
    expect(await spoken(secure, ['h2'])).toBe('h2 TLSv1.3');
    expect(await spoken(secure, ['http/1.1', 'h2'])).toBe('h2 TLSv1.3');
    expect(await spoken(secure, [])).toBe('nothing TLSv1.3');
    await expect(spoken(secure, ['spdy/3'])).rejects.toThrow(/no application protocol/i);
    const status = await new Promise(resolve => {
      https.get(
        `${secure}/health`,
        { ca, agent: new https.Agent({ ALPNProtocols: ['h2', 'http/1.1'] }) },
        answer => {
          answer.resume().once('end', () => resolve(answer.statusCode));
        },
      );
    });
    expect(status).toBe(200);
  });

  test('gRPC and HTTP share one connection of HTTP/2, with a window smaller than an answer', async () => {
    const { secure } = await serve(served);
    const session = http2.connect(secure, { ca, settings: { initialWindowSize: 1000 } });
    closing.push(() => session.destroy());
    const ask = async (method: string, path: string, body?: Buffer, type = 'text/plain') => {
      const stream = session
        .request({ ':method': method, ':path': path, 'content-type': type })
        .end(body);
      const [headers] = await once(stream, 'response');
      return `${headers[':status']} ${await text(stream)}`;
    };
    const answers = await Promise.all([
      ask('GET', '/health'),
      ask('GET', '/metrics'),
      ask('POST', '/grpc.health.v1.Health/Check', Buffer.alloc(5), 'application/grpc'),
      ask('GET', '/none'),
      ask('HEAD', '/health'),
      ask('POST', '/health', Buffer.from('{}')),
    ]);
    expect(answers).toEqual([
      '200 {"health":"true","reason":""}',
      expect.stringMatching(/^200 .*etcd_server_has_leader 1.*\n$/s),
      '200 \0\0\0\0\x02\x08\x01',
      '404 404 page not found\n',
      '405 ',
      '405 Method Not Allowed\n',
    ]);
  });

  test('with an authority, only clients that it knows are served, and none that it revoked', async () => {
    const lost = authority.issue('lost');
    const crlFile = authority.revoke(lost);
    const { secure } = await serve({ ...served, caFile: authority.certFile, crlFile });
    const stranger = new Authority(dir, 'other').issue('stranger');
    await clientOf(secure, { ca, ...pemOf(own) }).put('k', 'v');
    await expect(clientOf(secure, { ca }).put('k', 'v')).rejects.toThrow();
    await expect(clientOf(secure, { ca, ...pemOf(lost) }).put('k', 'v')).rejects.toThrow();
    await expect(clientOf(secure, { ca, ...pemOf(stranger) }).put('k', 'v')).rejects.toThrow();
  });

  test('new certificates are served without a restart, and broken ones are not', async () => {
    const files = { certFile: join(dir, 'live.pem'), keyFile: join(dir, 'live.key') };
    const install = (issued: Issued) => {
      copyFileSync(issued.certFile, files.certFile);
      copyFileSync(issued.keyFile, files.keyFile);
    };
    install(served);
    const { secure } = await serve(files);
    const isTrustedBy = (by: Authority) =>
      spoken(secure, ['h2'], { ca: readFileSync(by.certFile) }).then(
        () => true,
        () => false,
      );
    const next = new Authority(dir, 'next');
    copyFileSync(next.issue('half', ['127.0.0.1']).certFile, files.certFile);
    await new Promise(resolve => setTimeout(resolve, 1100));
    expect([await isTrustedBy(authority), await isTrustedBy(next)]).toEqual([true, false]);
    install(next.issue('whole', ['127.0.0.1']));
    await vi.waitFor(async () => expect(await isTrustedBy(next)).toBe(true), 15_000);
    expect(await isTrustedBy(authority)).toBe(false);
  });

  test('versions and cipher suites are those that were chosen', async () => {
    const { secure } = await serve(served, {
      maxVersion: 'TLSv1.2',
      ciphers: 'ECDHE-ECDSA-AES256-GCM-SHA384',
    });
    expect(await spoken(secure, ['h2'])).toBe('h2 TLSv1.2');
    await expect(spoken(secure, ['h2'], { minVersion: 'TLSv1.3' })).rejects.toThrow();
    const others = { ciphers: 'ECDHE-ECDSA-AES128-GCM-SHA256', maxVersion: 'TLSv1.2' } as const;
    await expect(spoken(secure, ['h2'], others)).rejects.toThrow();
  });

  test('a server without a certificate makes one that its clients can trust', async () => {
    const { secure } = await serve(null);
    const made = readFileSync(join(dir, 'data', 'fixtures', 'client', 'cert.pem'));
    await clientOf(secure, { ca: made }).put('k', 'v');
    await expect(clientOf(secure, { ca }).put('k', 'v')).rejects.toThrow(/certificate/);
  });

  test('a server that is stopped does not wait for half a handshake', async () => {
    const { secure } = await serve(served);
    const { hostname, port } = new URL(secure);
    const socket = net.connect(Number(port), hostname).on('error', () => {});
    await new Promise(resolve => socket.once('connect', resolve));
    const closed = new Promise(resolve => socket.resume().once('close', resolve));
    const [stop] = closing.splice(1, 1);
    const startedAt = performance.now();
    await stop!();
    await closed;
    onQuietMachine(() => expect(performance.now() - startedAt).toBeLessThan(8000));
  });

  test('the npm client etcd3 writes, reads and watches', async () => {
    const { secure } = await serve({ ...served, caFile: authority.certFile });
    const { cert, key } = pemOf(own);
    const credentials = { rootCertificate: ca, certChain: cert, privateKey: key };
    // Without a name, grpc-js sends the IP address as the server name, which Node refuses.
    const grpcOptions = { 'grpc.ssl_target_name_override': 'localhost' };
    const client = new Etcd3({ hosts: [secure], credentials, grpcOptions });
    closing.push(() => client.close());
    const watcher = await client.watch().key('k').create();
    const seen = new Promise(resolve => watcher.once('put', kv => resolve(kv.value.toString())));
    await client.put('k').value('v');
    expect(await client.get('k').string()).toBe('v');
    expect(await seen).toBe('v');
  });

  test.skipIf(!hasEtcdctl())(
    'etcdctl is served with a certificate, and refused without',
    async () => {
      const { secure } = await serve({ ...served, caFile: authority.certFile });
      const trust = ['--cacert', authority.certFile];
      const all = [...trust, '--cert', own.certFile, '--key', own.keyFile];
      const ctl = new Etcdctl(secure);
      expect(await ctl.ok(['put', 'k', 'v', ...all])).toBe('OK\n');
      expect(await ctl.ok(['get', 'k', ...all])).toBe('k\nv\n');
      const refused = await ctl.run(['get', 'k', ...trust, '--command-timeout=1s']);
      expect(refused.code).not.toBe(0);
    },
  );
});
