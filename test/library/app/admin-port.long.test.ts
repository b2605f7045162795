// The sign-in at an admin port: the commands and a browser.

import { createHmac } from 'node:crypto';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer, type IncomingHttpHeaders } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { LINK_HEADER } from '../../../src/core/replica/admin-names.ts';
import { CHALLENGE_HEADER, PROOF_HEADER } from '../../../src/core/replica/system-admin-proof.ts';
import { openAdminPort } from '../../../src/library/app/serve/admin-port.ts';
import { withSignIn } from '../../../src/library/entry/admin-gate.ts';
import { joinCluster, type KontikiNode } from '../../../src/library/entry/index.ts';
import type { AnyStateMachine } from '../../../src/library/node/interfaces/state-machine.ts';
import { runHere } from '../../cli/program.ts';
import { hasBrowser, shows, useBrowser } from '../../shared/console/browser.ts';
import { signInAt } from '../../support/admin-port.ts';
import { testDirectory } from '../../support/directories.ts';
import { freePorts } from '../../support/process-ports.ts';

const open = useBrowser();
const [port] = (await freePorts(1)) as [number];
const url = `http://127.0.0.1:${port}`;
let node: KontikiNode<AnyStateMachine>;

beforeAll(async () => {
  const options = { name: 'admin-port', isolated: true, handleSignals: false, logger: {} };
  node = (await joinCluster(options)) as unknown as KontikiNode<AnyStateMachine>;
  await node.map('private-map').set('k', 1);
  await openAdminPort(node, port, undefined);
});
afterAll(() => node.close());

async function statusOf(path: string, headers = {}, method = 'GET'): Promise<number> {
  const all = { ...headers, 'x-kontiki-console': '1' };
  const response = await fetch(url + path, { method, headers: all });
  await response.arrayBuffer();
  return response.status;
}

function skip(ms: number): void {
  const now = performance.now.bind(performance);
  const spy = vi.spyOn(performance, 'now').mockImplementation(() => now() + ms);
  onTestFinished(() => spy.mockRestore());
}

test('only the page needs no secret', async () => {
  for (const path of ['/', '/?lang=zh']) expect(await statusOf(path)).toBe(200);
  for (const path of ['/_api/session', '/_api/cluster', '/v2/_api/cluster', '/_api/token'])
    expect(await statusOf(path, { authorization: 'Bearer 1e99.00' }), path).toBe(401);
  expect(await statusOf('/_api/sql', {}, 'POST')).toBe(401);
});

test('a command finds the private secret, also beside another KONTIKI_SECRET', async () => {
  const list = (env = {}) => runHere(['member', 'list', '--url', url], { env });
  expect(await list()).toMatchObject({ code: 0, stderr: '' });
  expect(await list({ KONTIKI_SECRET: 'that of another cluster' })).toMatchObject({ code: 0 });
  expect((await list({ KONTIKI_SECRET_FILE: '/missing' })).stderr).toContain("can't read /missing");
});

test('a command that asks localhost is told the address at which it can sign in', async () => {
  const { stderr } = await runHere(['status', '--url', `http://localhost:${port}`]);
  expect(stderr).toContain(`Run the command with --url ${url},`);
});

test.each([
  ['127.0.0.1', 1],
  ['127.0.0.2', 0],
])('a listener at %s gets no proof that the node accepts', async (host, count) => {
  const challenge = (await fetch(`${url}/_api/session`)).headers.get(CHALLENGE_HEADER)!;
  const seen: IncomingHttpHeaders[] = [];
  await using other = createServer(({ headers }, response) => {
    if (PROOF_HEADER in headers) seen.push({ [PROOF_HEADER]: headers[PROOF_HEADER] });
    response.writeHead(401, { [CHALLENGE_HEADER]: challenge }).end();
  });
  await once(other.listen(0, host), 'listening');
  await runHere(['status', '--url', `http://${host}:${(other.address() as AddressInfo).port}`]);
  expect(seen).toHaveLength(count);
  for (const headers of seen) expect(await statusOf('/_api/cluster', headers)).toBe(401);
});

test.runIf(hasBrowser)('a browser signs in with the link of `kontiki console`', async () => {
  const page = await open(url);
  await shows(page, 'main', `kontiki console --url ${url}`);
  const link = (await runHere(['console', '--url', url])).stdout.trim();
  await page.goto(link);
  await shows(page, 'nav', 'Data');
  const second = await open(link);
  await shows(second, 'nav', 'Data');
  expect([page.url(), second.url()]).toEqual([`${url}/`, `${url}/`]);
  await second.goto(`${url}/#tab=data`);
  await second.reload();
  await shows(second, 'main', 'private-map');
});

test("a link's key gets a token with a recent challenge, until the link expires", async () => {
  const { link } = JSON.parse((await runHere(['console', '--url', url, '-o', 'json'])).stdout);
  const [, expiry, key] = /&key=(\d+)\.(\w+)$/.exec(link)!;
  const challenge = (await fetch(`${url}/_api/session`)).headers.get(CHALLENGE_HEADER)!;
  const proofFor = (given: string, until = expiry) => ({
    [LINK_HEADER]: `${given} ${until} ${createHmac('sha256', key!).update(given).digest('hex')}`,
  });
  const answer = await fetch(`${url}/_api/token`, { headers: proofFor(challenge) });
  expect(await answer.json()).toEqual({ token: expect.any(String) });
  for (const wrong of [proofFor('1e99.00'), proofFor(challenge, `${expiry}0`)])
    expect(await statusOf('/_api/token', wrong)).toBe(401);
  expect(await statusOf('/_api/session', proofFor(challenge))).toBe(401);
  using _ = vi.spyOn(Date, 'now').mockReturnValue(Number(expiry));
  expect(await statusOf('/_api/token', proofFor(challenge))).toBe(401);
});

test('tokens and links end when the secret leaves its file', async () => {
  const file = join(testDirectory(), 'secret');
  const [first, second] = ['a', 'b'].map(letter => letter.repeat(32));
  writeFileSync(file, first!);
  await using server = createServer();
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const gate = withSignIn((_, response) => response.end(), port, { file });
  server.on('request', gate);
  const at = `http://127.0.0.1:${port}`;
  const ask = (path: string, headers = {}) => fetch(`${at}/_api/${path}`, { headers });
  const grantIn = (answer: Response) => answer.json() as Promise<{ token: string; key: string }>;
  const { token, key } = await grantIn(await ask('token', await signInAt(at)));
  const [expiry, linkKey] = key.split('.');
  const challenge = (await ask('session')).headers.get(CHALLENGE_HEADER)!;
  const proof = createHmac('sha256', linkKey!).update(challenge).digest('hex');
  const renew = () => ask('token', { [LINK_HEADER]: `${challenge} ${expiry} ${proof}` });
  let now = performance.now();
  using _ = vi.spyOn(performance, 'now').mockImplementation(() => now);
  const change = (secrets: string) => {
    writeFileSync(file, secrets);
    now += 2000;
  };
  change(`${second}\n${first}`);
  const tokens = [token, (await grantIn(await renew())).token];
  const statuses = async () => {
    const uses = tokens.map(one => ask('session', { authorization: `Bearer ${one}` }));
    return (await Promise.all([...uses, renew()])).map(({ status }) => status);
  };
  expect(await statuses()).toEqual([200, 200, 200]);
  change(second!);
  expect(await statuses()).toEqual([401, 401, 401]);
});

test('a proof expires before a token, and a token gets no other', async () => {
  const proof = await signInAt(url);
  const { token } = JSON.parse((await runHere(['console', '--url', url, '-o', 'json'])).stdout);
  const bearer = { authorization: `Bearer ${token}` };
  const both = () => Promise.all([proof, bearer].map(one => statusOf('/_api/session', one)));
  expect(await both()).toEqual([200, 200]);
  expect(await statusOf('/_api/token', bearer)).toBe(401);
  skip(60_000);
  expect(await both()).toEqual([401, 200]);
});
