import { expect, test } from 'vitest';
import { LocalServer } from '../support/local-server.ts';
import { Operator } from './operator.ts';

test('alarm list shows the alarms, and alarm disarm lets writes through again', async () => {
  await using server = await LocalServer.start();
  const cli = new Operator(server.url);
  expect(await cli.ok(['alarm', 'list', '-o', 'table'])).toBe('No alarm is active.\n');
  const [{ id: memberId }] = (await cli.json('member list')).members;
  const memberID = String(BigInt(`0x${memberId}`));
  for (const alarm of ['NOSPACE', 'CORRUPT'])
    await server.post('maintenance/alarm', { action: 'ACTIVATE', memberID, alarm });
  expect(await cli.ok('alarm list')).toContain(`memberID:${memberID} alarm:NOSPACE\n`);
  expect((await cli.run('del k')).stderr).toContain('kontiki alarm disarm');
  expect((await cli.json('alarm disarm')).alarms).toEqual([
    { memberId, type: 'NOSPACE' },
    { memberId, type: 'CORRUPT' },
  ]);
  expect(await cli.ok('alarm disarm')).toBe('');
  await cli.ok('put k v');
});

test('a suggested command keeps the user, and not the password', async () => {
  await using server = await LocalServer.start();
  await new Operator(server.url, '--user=the admin:secret').fails(
    'lease show 1',
    4,
    `${server.url} --user 'the admin'  `,
  );
});

test('compact discards the history, can be repeated, and refuses a bad revision', async () => {
  await using server = await LocalServer.start();
  const cli = new Operator(server.url);
  for (const value of 'abc') await cli.ok(`put k ${value}`);
  expect(await cli.json(['compact', '3'])).toEqual({
    schema: 'kontiki.compact/1',
    revision: 3,
    wasCompacted: false,
  });
  await cli.fails('get k --rev 2', 1, 'compacted');
  expect(await cli.ok('get k --rev 3')).toContain('b');
  expect((await cli.json('compaction 3')).wasCompacted).toBe(true);
  await cli.fails('compact 99', 1, 'future revision');
  await cli.fails('compact 99', 1, 'kontiki status -o table');
  expect(await cli.ok('status -o table')).toContain('revision 4');
  for (const bad of ['REVISION', '1.5', '', '9'.repeat(20)])
    await cli.fails(['compact', bad], 64, 'whole number');
});

test('root frees a full database with compact and defrag, which other users may not run', async () => {
  await using server = await LocalServer.start([
    '--quota-backend-bytes=2000000',
    '--auto-defrag=false',
  ]);
  const root = new Operator(server.url, '--user=root:secret');
  for (const line of ['auth enable', 'user add app:secret']) await root.ok(line);
  const put = async () => (await root.run(['put', 'k', 'v'.repeat(300_000)])).stderr;
  await expect.poll(put, { timeout: 20_000 }).toContain('kontiki compact REVISION');
  const status = async () => (await root.run('status -o table')).stdout.replace(/\s+/g, ' ');
  await expect
    .poll(status, { timeout: 20_000 })
    .toContain('After a deletion, take the new revision');
  const { revision } = await root.json('get k --keys-only');
  for (const line of [`compact ${revision}`, 'defrag'])
    await new Operator(server.url, '--user=app:secret').fails(line, 1, 'Permission denied');
  await root.ok(`compact ${revision} --physical`);
  const [member] = (await root.json(['defrag', '--cluster'])).members;
  expect(member.endpoint).toBe(server.url);
  expect(member.bytesAfter).toBeLessThan(member.bytesBefore / 2);
  await expect.poll(put, { timeout: 20_000 }).toBe('');
});

test('defrag continues after a member that is down, and needs no leader', async () => {
  await using down = await LocalServer.create();
  await using up = await LocalServer.create();
  const flags = [
    `--initial-cluster=0=${down.peerUrl},1=${up.peerUrl}`,
    '--heartbeat-interval=20',
    '--election-timeout=200',
  ];
  await Promise.all([down, up].map((server, i) => server.start([`--name=${i}`, ...flags])));
  await down.kill();
  const leader = async () => (await up.post<{ leader?: string }>('maintenance/status')).leader;
  await expect.poll(leader, { timeout: 20_000 }).toBeUndefined();
  const { code, stdout, stderr } = await new Operator(`${down.url},${up.url}`).run(
    'defrag -o json',
  );
  expect(JSON.parse(stdout).members).toMatchObject([
    { error: expect.any(String) },
    { bytesAfter: expect.any(Number) },
  ]);
  expect(stderr).toContain('connection refused');
  expect(code).toBe(1);
});

test('member add says that the new member needs the security flags of the others', async () => {
  await using server = await LocalServer.start([]);
  await using added = await LocalServer.create();
  const output = await new Operator(server.url).ok(
    `member add d ${added.peerUrl} --learner -o table`,
  );
  expect(output).toContain('flags for the peer secret, TLS');
});
