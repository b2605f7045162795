import { hash } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Bucket } from '../../library/stores/system-bucket.ts';
import { bucketClient } from './bucket-client.ts';

test("a provider with its own endpoint gets Content-MD5 in place of the SDK's checksums", async () => {
  const requests: IncomingMessage[] = [];
  const server = createServer((request, response) => {
    requests.push(request);
    // The checksum of the whole object, as some providers send it with a range.
    const headers = request.method === 'GET' ? { 'x-amz-checksum-crc32': 'AAAAAA==' } : {};
    request
      .resume()
      .on('end', () => response.writeHead(200, headers).end(request.method === 'GET' ? 'ab' : ''));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => {
    server.close();
    vi.unstubAllEnvs();
  });
  const env = {
    AWS_ENDPOINT_URL: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    AWS_ENDPOINT_URL_S3: undefined,
    AWS_PROFILE: undefined,
    AWS_REGION: 'auto',
    AWS_ACCESS_KEY_ID: 'id',
    AWS_SECRET_ACCESS_KEY: 'key',
  };
  for (const [name, value] of Object.entries(env)) vi.stubEnv(name, value);
  const client = await bucketClient(env);
  onTestFinished(() => client.destroy());
  const bucket = new Bucket({ client, bucket: 'backups', prefix: '' });

  await bucket.put('a', Buffer.from('abc'));
  expect(await text(bucket.read('a', 'bytes=0-1'))).toBe('ab');
  expect(requests[0]!.url).toMatch(/^\/backups\/a\b/);
  expect(requests[0]!.headers['content-md5']).toBe(hash('md5', 'abc', 'base64'));
  const names = requests.flatMap(({ headers }) => Object.keys(headers));
  expect(names.filter(name => /checksum|trailer/.test(name))).toEqual([]);
});
