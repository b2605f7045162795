// The commands on a server that requires client certificates.

import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Authority, hasOpenssl } from '../support/certificates.ts';
import { LocalServer } from '../support/local-server.ts';
import { removeDirectory, temporaryDirectory } from '../support/process-ports.ts';
import { Operator } from './operator.ts';

const HEADLINE = /^✗ .*The server requires a client certificate/;

describe.runIf(hasOpenssl()).each(['TLS1.3', 'TLS1.2'])('with %s', version => {
  let dir: string;
  let server: LocalServer;
  let certificate: string[];
  let operator: (...flags: string[]) => Operator;

  beforeAll(async () => {
    dir = temporaryDirectory();
    server = await LocalServer.create();
    const url = server.url.replace('http', 'https');
    const ca = new Authority(dir);
    const { certFile, keyFile } = ca.issue('root', ['127.0.0.1']);
    await server.start([
      ...[`--listen-client-urls=${url}`, `--cert-file=${certFile}`, `--key-file=${keyFile}`],
      ...[`--trusted-ca-file=${ca.certFile}`, '--client-cert-auth', `--tls-max-version=${version}`],
    ]);
    certificate = ['--cert', certFile, '--key', keyFile];
    operator = (...flags) => new Operator(url, '--cacert', ca.certFile, ...flags);
  });

  afterAll(async () => {
    await server[Symbol.asyncDispose]();
    removeDirectory(dir);
  });

  test('a root without a password operates the cluster with its certificate', async () => {
    const root = operator(...certificate);
    for (const line of [
      'user add root --no-password',
      'auth enable',
      'user add app:secret',
      'compact 1',
      'alarm disarm',
    ])
      await root.ok(line);
    expect(await root.ok('defrag --cluster')).toMatch(/^OK {2}https:.* defragmented/);
    await operator(...certificate, '--user=app:secret').fails('user list', 1, 'Permission denied');
    await operator(...certificate, '--user=app:wrong').ok('status');
    await operator(...certificate, '--user=app:wrong').fails('user get app', 1, 'password');
  });

  test.concurrent.for(['status', 'compact 1'])(
    'kontiki %s without --cacert names the rejected certificate',
    async (line, { expect }) => {
      const untrusting = new Operator(
        server.url.replace('http', 'https'),
        '--timeout=1s',
        ...certificate,
      );
      const report = async () => (await untrusting.run(line)).stderr;
      await expect
        .poll(report, { timeout: 20_000 })
        .toMatch(/^✗ A TLS certificate was rejected.*--cacert FILE/s);
    },
  );

  test.concurrent.for([
    ['put k v', HEADLINE],
    ['put k v --user=app:secret', HEADLINE],
    ['defrag --user=app:secret', HEADLINE],
    ['status', HEADLINE],
    ['status --user=app:secret', /requires a client certificate.*--cert FILE --key FILE/s],
  ] as const)('kontiki %s names the missing certificate', async ([line, cause], { expect }) => {
    // On a busy machine, the handshake may outlast the timeout.
    const report = async () => (await operator('--timeout=1s').run(line)).stderr;
    await expect.poll(report, { timeout: 20_000 }).toMatch(cause);
  });
});
