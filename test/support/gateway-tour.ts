// Every route of the gateway by curl, in an order in which each has something to do.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { answerIn, b64, type Json } from './json-calls.ts';

export type Visit = [route: string, status: number, answer: Json];

/** The status, and the first line of the body: a stream is left after it. */
export async function curl(
  url: string,
  body: string,
  flags: readonly string[] = [],
): Promise<{ status: number; head: string; line: string }> {
  const child = spawn('curl', [
    '-sSiN',
    '--noproxy',
    '*',
    '-m30',
    '-HExpect:',
    '--data-binary',
    '@-',
    ...flags,
    url,
  ]);
  let text = '';
  let errors = '';
  child.stderr.on('data', chunk => {
    errors += chunk;
  });
  child.stdout.on('data', chunk => {
    text += chunk;
    if (/\r\n\r\n\{"result".*\n/.test(text)) child.kill();
  });
  child.stdin.end(body);
  const [code] = await once(child, 'close');
  if (code) throw new Error(errors);
  const [head = '', rest = ''] = text.split('\r\n\r\n');
  return { status: Number(head.split(' ')[1]), head, line: rest.split('\n')[0]! };
}

type Go = (route: string, request?: object) => Promise<Json>;

/** For a new server. `peerUrl` is for a learner that never starts. */
export async function tour(url: string, peerUrl: string, flags: string[] = []): Promise<Visit[]> {
  const visits: Visit[] = [];
  const go: Go = async (route, request = {}) => {
    const token = visits.at(-1)?.[2].token;
    const headers = token ? [`-HAuthorization: ${token}`] : [];
    const { status, line } = await curl(`${url}/v3/${route}`, JSON.stringify(request), [
      ...flags,
      ...headers,
    ]);
    visits.push([route, status, answerIn(line)]);
    return answerIn(line);
  };
  for (const part of [keys, leases, lines, maintenance, accounts]) await part(go);
  const { member } = await go('cluster/member/add', { peerURLs: [peerUrl], isLearner: true });
  for (const name of ['update', 'promote', 'remove', 'list'])
    await go(`cluster/member/${name}`, member);
  return visits;
}

const key = b64('k');
const value = b64('v');

async function keys(go: Go): Promise<void> {
  await go('kv/put', { key, value });
  await go('kv/range', { key, rangeEnd: 'AA', sort_order: 'DESCEND', limit: '5', unknown: 1 });
  const success = [{ requestPut: { key, prev_kv: true } }, { request_txn: {} }];
  await go('kv/txn', { compare: [{ key, target: 'VALUE', value }], success });
  await go('watch', { create_request: { key } });
  await go('kv/deleterange', { key, prev_kv: true });
  await go('kv/compaction', { revision: 2, physical: true });
}

async function leases(go: Go): Promise<void> {
  const ID = '-9223372036854775807';
  for (const path of ['lease', 'kv/lease']) {
    await go('lease/grant', { ID, TTL: 600 });
    await go('lease/keepalive', { ID });
    for (const name of ['timetolive', 'leases', 'revoke']) await go(`${path}/${name}`, { ID });
  }
}

async function lines(go: Go): Promise<void> {
  const line = { name: key, lease: (await go('lease/grant', { ID: 7, TTL: 600 })).ID, value };
  await go('lock/unlock', await go('lock/lock', line));
  const { leader } = await go('election/campaign', line);
  for (const name of ['proclaim', 'leader', 'observe', 'resign'])
    await go(`election/${name}`, { ...line, leader });
}

async function maintenance(go: Go): Promise<void> {
  const { leader } = await go('maintenance/status');
  await go('maintenance/transfer-leadership', { targetID: leader });
  for (const action of ['ACTIVATE', 'GET', 'DEACTIVATE'])
    await go('maintenance/alarm', { action, memberID: 42, alarm: 'NOSPACE' });
  for (const name of ['defragment', 'hash', 'hashkv', 'snapshot']) await go(`maintenance/${name}`);
  await go('maintenance/downgrade', { action: 'CANCEL' });
}

async function accounts(go: Go): Promise<void> {
  const request = {
    name: 'root',
    user: 'root',
    role: 'root',
    password: 'secret',
    key,
    perm: { key },
  };
  const routes =
    'user/add role/add user/grant role/grant user/changepw user/get role/get user/list role/list enable status authenticate disable role/revoke user/revoke role/delete user/delete';
  for (const route of routes.split(' ')) await go(`auth/${route}`, request);
}
