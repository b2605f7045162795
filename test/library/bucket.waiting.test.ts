// backupBucket() with the real SDK, against a real MinIO and against servers that misbehave.

import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { ListMultipartUploadsCommand, S3Client, type S3ClientConfig } from '@aws-sdk/client-s3';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { systemClock } from '../../src/core/base/system-clock.ts';
import { type Backup, backupDirectory, joinCluster } from '../../src/library/entry/index.ts';
import { adminCalls } from '../../src/library/frameworks/console/admin.ts';
import { verifyBackup, writeBackup } from '../../src/library/node/backups/format.ts';
import { StoredLog } from '../../src/library/node/backups/log/stored-log.ts';
import { pruneChains } from '../../src/library/node/backups/pruner.ts';
import { TimeLimit } from '../../src/library/node/backups/time-limit.ts';
import { backupBucket } from '../../src/library/stores/s3.ts';
import { Bucket } from '../../src/library/stores/system-bucket.ts';
import { testDirectory } from '../support/directories.ts';
import { minioAccess, startMinio } from '../support/minio.ts';
import { freePorts } from '../support/process-ports.ts';
import { hasProgram } from '../support/requirements.ts';
import { VirtualClock } from '../support/virtual-clock.ts';

const DAY_MS = 86_400_000;
const nameOn = (day: number) => `1970-01-0${day + 1}T00-00-00.000Z.kbackup`;

function backupOf(
  index: number,
  { day = index, cluster = 1, megabytes = 0, fails = false, chain = '' } = {},
): Backup {
  async function* image() {
    for (let i = 0; i < 16 * megabytes; i++) yield randomBytes(65_536);
    if (fails) throw new Error('the state is unreadable');
  }
  const log = { chain, mark: '0', changed: index };
  const header = { cluster, index, token: 0, time: day * DAY_MS, ...(chain !== '' && { log }) };
  return {
    cluster,
    index,
    createdAt: new Date(header.time),
    isCurrent: true,
    [Symbol.asyncIterator]: () => writeBackup(header, image()),
  };
}

function refuse(name: string): never {
  throw Object.assign(new Error('refused'), { name });
}

function open(config: S3ClientConfig, bucket: string) {
  const client = new S3Client(config);
  onTestFinished(() => client.destroy());
  const store = backupBucket({ client, bucket, prefix: '/shop/a b+ü' });
  return {
    client,
    bucket,
    store,
    files: new Bucket({ client, bucket, prefix: 'shop/a b+ü/' }),
    newest: async () => (await verifyBackup((await store.load())!)).index,
    /** Lets the test change each request of this command. */
    before(command: string, change: (input: Record<string, unknown>) => void) {
      client.middlewareStack.add((next, { commandName }) => args => {
        if (commandName === `${command}Command`) change(args.input as Record<string, unknown>);
        return next(args);
      });
    },
  };
}

describe.skipIf(!hasProgram('minio'))('on MinIO', { timeout: 120_000 }, () => {
  let minio: Awaited<ReturnType<typeof startMinio>>;
  beforeAll(async () => void (minio = await startMinio()));
  afterAll(() => minio[Symbol.asyncDispose]());
  const fresh = async () => open(minio.config, await minio.newBucket());

  async function nodeOn(dataDir: string, backups: Parameters<typeof joinCluster>[0]['backups']) {
    const node = await joinCluster({
      name: 'shop',
      dataDir,
      oneMachine: true,
      backups: backups!,
      handleSignals: false,
      logger: {},
    });
    onTestFinished(() => node.close());
    return node;
  }

  test('retention reads all pages, and spares other clusters and folders', async () => {
    const { store, files, before, newest } = await fresh();
    before('ListObjectsV2', input => (input['MaxKeys'] = 1));
    await files.put(`other/${nameOn(8)}`, new Uint8Array(1));
    expect(await store.load()).toBeNull();
    await store.save(backupOf(1, { cluster: 2 }));
    for (const index of [2, 3, 4, 5]) await store.save(backupOf(index), { keep: 2 });
    expect(await files.list()).toEqual([1, 4, 5].map(nameOn));
    expect(await newest()).toBe(5);
  });

  test('only the segments that no backup needs are removed, also after a refusal', async () => {
    const { store, before } = await fresh();
    let mayDelete = false;
    before('ListObjectsV2', input => (input['MaxKeys'] = 2));
    before('DeleteObject', () => mayDelete || refuse('AccessDenied'));
    const log = new StoredLog(
      store,
      new TimeLimit(new VirtualClock(), 1, new AbortController().signal),
    );
    const chains = ['log-1-0-old', 'log-1-1-current', 'log-1-9-next', 'log-2-0-foreign'];
    const point = (index: number) => ({ index, mark: '0' });
    for (const chain of chains)
      for (const end of [2, 4, 6, 8]) {
        const segment = { after: point(end - 2), last: point(end), time: 0 };
        await log.write(chain, segment, { engine: '', storedAt: 0, entries: [] });
      }
    for (const index of [7, 8]) await store.save(backupOf(index, { chain: 'log-1-1-current' }));
    const backups = await log.backups();
    const prune = () => pruneChains(log, backups, backups.slice(-1));
    await expect(prune()).rejects.toThrow('AccessDenied');
    mayDelete = true;
    await prune();
    const left = await Promise.all(chains.map(chain => log.list(chain, 0)));
    const ends = left.map(segments => segments.map(({ last }) => last.index).join());
    expect(ends).toEqual(['', '8', '2,4,6,8', '2,4,6,8']);
  });

  test('a clock that went back does not change the order', async () => {
    const { store, files, newest } = await fresh();
    await store.save(backupOf(1, { day: 7 }));
    await store.save(backupOf(2), { keep: 2 });
    expect(await newest()).toBe(2);
    await store.save(backupOf(3), { keep: 2 });
    expect(await files.list()).toEqual([2, 3].map(nameOn));
  });

  test('a large backup goes up in parts, and one that fails leaves nothing', async () => {
    const { store, files, before, newest, client, bucket } = await fresh();
    const sizes: number[] = [];
    before('UploadPart', ({ Body }) =>
      sizes.push(Math.floor((Body as Uint8Array).length / 2 ** 20)),
    );
    await store.save(backupOf(1, { megabytes: 17 }));
    expect(sizes).toEqual([8, 8, 1]);
    await expect(
      store.save(backupOf(2, { megabytes: 9, fails: true }), { keep: 1 }),
    ).rejects.toThrow('unreadable');
    expect(await files.list()).toEqual([nameOn(1)]);
    expect(await newest()).toBe(1);
    const input = { Bucket: bucket, Prefix: `shop/a b+ü/${nameOn(2)}` };
    expect((await client.send(new ListMultipartUploadsCommand(input))).Uploads ?? []).toEqual([]);
  });

  test('a damaged upload is removed, and replaces no backup', async () => {
    const { store, files, before } = await fresh();
    await store.save(backupOf(1));
    before('PutObject', ({ Body }) => (Body as Uint8Array).fill(0, 30, 31));
    await expect(store.save(backupOf(2), { keep: 1 })).rejects.toThrow('damaged');
    expect(await files.list()).toEqual([nameOn(1)]);
  });

  test('an extra backup deletes no other', async () => {
    const { store, files } = await fresh();
    for (let index = 1; index <= 8; index++) await store.save(backupOf(index));
    expect(await files.list()).toHaveLength(8);
  });

  test('a backup counts although an older one may not be deleted', async () => {
    const { store, before, newest } = await fresh();
    before('DeleteObject', () => refuse('AccessDenied'));
    const onPruneError = vi.fn();
    for (const index of [1, 2]) await store.save(backupOf(index), { keep: 1, onPruneError });
    expect(onPruneError.mock.calls.join()).toMatch(/can't delete .*AccessDenied/);
    expect(await newest()).toBe(2);
  });

  test('backups are pruned although the client rejects each range', async () => {
    const { store, before, files } = await fresh();
    before('GetObject', ({ Range }) => Range && refuse('Error'));
    for (const index of [1, 2]) await store.save(backupOf(index), { keep: 1 });
    expect(await files.list()).toEqual([nameOn(2)]);
  });

  test.each([
    ['GetObject', 'Range', 'bytes=1-99', /does not begin like a backup/],
    ['ListObjectsV2', 'Prefix', 'elsewhere/', /would not find/],
  ])(
    'a backup fails if a wrong %s would prevent its restore',
    async (command, key, value, text) => {
      const { store, before } = await fresh();
      before(command, input => (input[key] &&= value));
      await expect(store.save(backupOf(1))).rejects.toThrow(text);
    },
  );

  test('a part may take minutes', async () => {
    const { store, client, newest } = await fresh();
    const clock = new VirtualClock();
    vi.spyOn(systemClock, 'after').mockImplementation((ms, run) => clock.after(ms, run));
    client.middlewareStack.add(next => async args => {
      if ('PartNumber' in args.input && args.input.PartNumber === 1) await clock.advance(300_000);
      return next(args);
    });
    await store.save(backupOf(1, { megabytes: 9 }));
    expect(await newest()).toBe(1);
  });

  test.each([
    ['InvalidObjectState', 'newest'],
    ['InternalError', 'chosen'],
  ])('%s for an old backup does not block the %s one', async (code, which) => {
    const { store, files, before } = await fresh();
    const first = await nodeOn(testDirectory(), { store });
    await first.map('m').set('k', 'good');
    await store.save(backupOf(1));
    before('GetObject', ({ Key }) => String(Key).endsWith(nameOn(1)) && refuse(code));
    const onPruneError = vi.fn();
    await store.save(await first.backup(), { keep: 1, onPruneError });
    expect(onPruneError.mock.calls.join()).toContain(code);
    await first.close();
    const restoreFrom = which === 'chosen' ? (await files.list()).at(-1) : undefined;
    const restored = await nodeOn(testDirectory(), { store, restoreFrom });
    await restored.ready;
    expect(await restored.map('m').get('k')).toBe('good');
  });

  test.each(['NoSuchBucket', 'SignatureDoesNotMatch', 'cut short'])(
    'no empty cluster starts after the error %s',
    async error => {
      const wrong = { ...minio.config, credentials: minioAccess().credentials };
      const bucket = error === 'NoSuchBucket' ? 'missing' : await minio.newBucket();
      const { store, files } = open(
        error === 'SignatureDoesNotMatch' ? wrong : minio.config,
        bucket,
      );
      if (error === 'cut short') await files.put(nameOn(1), new Uint8Array(0));
      const node = await nodeOn(testDirectory(), { store });
      await expect.poll(() => node.health().problem).toContain(error);
      expect(node.cluster).toBe(0);
    },
  );

  test('a node that restarts with a wrong key works, but is not ready, and says why', async () => {
    const { store, bucket } = await fresh();
    const dataDir = testDirectory();
    const port = await freePorts(1);
    const address = `127.0.0.1:${port}`;
    const start = async (given: { store: typeof store }) => {
      const quiet = { handleSignals: false, logger: {} };
      const node = await joinCluster({
        name: 'shop',
        dataDir,
        address,
        peers: [address],
        backups: { store: given.store },
        ...quiet,
      });
      onTestFinished(() => node.close());
      await node.map('m').set('k', 'v');
      return node;
    };
    const first = await start({ store });
    await expect.poll(() => first.health().isReady).toBe(true);
    await first.close();

    const node = await start(
      open({ ...minio.config, credentials: minioAccess().credentials }, bucket),
    );
    await expect.poll(() => node.health().problem).toContain('SignatureDoesNotMatch');
    expect(node.health().isReady).toBe(false);
    expect(node.health().problems).toMatchObject([{ name: 'BACKUP_FAILING' }]);
    // The console sends only the message of an ApiError to `kontiki backup now`.
    await expect(adminCalls(node).backup!({})).rejects.toMatchObject({
      name: 'ApiError',
      message: expect.stringContaining('SignatureDoesNotMatch'),
    });
  });

  test('the last backup but one is restored, and the replaced data then waits', async () => {
    const { store, files } = await fresh();
    const directory = testDirectory();
    const first = await nodeOn(join(directory, 'old'), { store });
    for (const value of ['good', 'mistake']) {
      await first.map('m').set('k', value);
      await store.save(await first.backup());
    }
    await first.close();
    const restored = await nodeOn(join(directory, 'new'), {
      store,
      restoreFrom: (await files.list())[0],
    });
    await restored.ready;
    expect(await restored.map('m').get('k')).toBe('good');
    await expect.poll(() => files.list()).toContain(`.lineage-${restored.cluster}.json`);
    const { cluster } = restored;
    await restored.close();
    const replaced = await nodeOn(join(directory, 'old'), { store });
    await expect.poll(() => JSON.stringify(replaced.health())).toContain(String(cluster));
  });
});

describe('on a server that misbehaves', () => {
  const listOf = (content: string) => `<ListBucketResult>${content}</ListBucketResult>`;

  async function served(listener: RequestListener) {
    const server = createServer(listener).listen(0, '127.0.0.1');
    await once(server, 'listening');
    onTestFinished(() => void server.close().closeAllConnections());
    const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const { credentials } = minioAccess();
    return open(
      {
        endpoint,
        region: 'us-east-1',
        forcePathStyle: true,
        defaultsMode: 'standard',
        credentials,
      },
      'backups',
    );
  }

  test.each([
    '',
    '<html><body>Welcome</body></html>',
    listOf('<IsTruncated>true</IsTruncated>'),
    listOf('<IsTruncated>true</IsTruncated><NextContinuationToken>same</NextContinuationToken>'),
  ])('the answer %j is not an empty bucket', async text => {
    const { store } = await served((_, response) => response.end(text));
    await expect(store.load()).rejects.toThrow('no complete list');
  });

  test.each([
    [403, true],
    [404, true],
    [429, false],
    [503, false],
  ])('whether the status %i is a refusal, and no outage', async (status, isRefusal) => {
    const { files } = await served((_, response) => response.writeHead(status).end());
    expect((await files.refusal()) !== null).toBe(isRefusal);
  });

  test.each(['PUT', 'GET'])(
    'a %s without progress is given up, and its connection closed',
    async stalled => {
      const clock = new VirtualClock();
      vi.spyOn(systemClock, 'after').mockImplementation((ms, run) => clock.after(ms, run));
      let closed: Promise<unknown> | undefined;
      const { store } = await served(({ method, url }, response) => {
        if (url!.includes('list-type'))
          return response.end(listOf('<IsTruncated>false</IsTruncated>'));
        if (method !== stalled) return response.end();
        closed = once(response, 'close');
        return method === 'GET' && response.write('KONTIKI');
      });
      let failure = '';
      store.save(backupOf(1)).catch(error => (failure = error.message));
      await expect.poll(() => closed !== undefined).toBe(true);
      await expect
        .poll(() => clock.advance(60_000).then(() => failure))
        .toMatch(/s3:\/\/backups\/shop.*no progress for 60 s/);
      await closed;
    },
  );
});

test("a bucket's URL is not taken for a directory", () => {
  for (const url of ['s3://user:hidden@a/b', 's3:/a/b'])
    expect(() => backupDirectory(url)).toThrow(/^(?!.*hidden).*backupBucket/);
});

test.each([
  [{ client: { credentials: { secretAccessKey: 'hidden' } }, bucket: 'a' }, /needs an S3Client/],
  [{ bucket: 's3://user:hidden@a/b' }, /without s3:/],
  [{ bucket: undefined }, /name of a bucket/],
  [{ bucket: 'a', prefix: 'shop?secret=hidden' }, /options after/],
  [{ bucket: 'a', prefix: 's3://a/shop' }, /without s3:/],
  [{ bucket: 'a', path: 'b' }, /path/],
])('the options %j are refused', (options, text) => {
  const create = () => backupBucket({ client: { send() {} }, ...options } as never);
  expect(create).toThrow(text);
  expect(create).not.toThrow('hidden');
});
