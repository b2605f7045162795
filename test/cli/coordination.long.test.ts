// The commands for leases, locks, elections and members, against one server.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { freePorts } from '../support/process-ports.ts';
import { until } from '../support/process-wait.ts';
import { Program, runHere, runProgram } from './program.ts';

const dir = mkdtempSync(join(tmpdir(), 'kontiki-cli-'));
const started: Program[] = [];
let endpoint: string;

function start(...args: string[]): Program {
  const program = new Program(args, { KONTIKI_ENDPOINTS: endpoint });
  started.push(program);
  return program;
}

const kontiki = (...args: string[]) => runHere(args, { env: { KONTIKI_ENDPOINTS: endpoint } });

async function printed(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await kontiki(...args);
  expect([code, stderr]).toEqual([0, '']);
  return stdout;
}

function isRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}

beforeAll(async () => {
  const [client, peer] = await freePorts(2);
  endpoint = `127.0.0.1:${client}`;
  const urls = (name: string, port: number) => [`--${name}`, `http://127.0.0.1:${port}`];
  const server = start(
    ...['serve', '--name=a', `--data-dir=${join(dir, 'a')}`, '--unsafe-no-fsync'],
    ...[...urls('listen-client-urls', client!), ...urls('listen-peer-urls', peer!)],
  );
  await server.said(/ready to serve client requests/);
});

afterAll(async () => {
  await Promise.all(started.map(program => program.kill()));
  rmSync(dir, { recursive: true, force: true });
});

describe('kontiki lease', () => {
  test('a lease is granted, has keys, is renewed, and takes its keys along', async () => {
    const id = (await printed('lease', 'grant', '5m')).trim();
    expect(id).toMatch(/^[0-9a-f]+$/);
    await printed('put', '--lease', id, 'leased', 'x');
    expect(await printed('lease', 'list')).toContain(id);
    expect(await printed('lease', 'show', id)).toMatch(/^(300|299|298)\nleased\n$/);
    const json = JSON.parse(await printed('lease', 'show', id, '-o', 'json'));
    expect(json).toMatchObject({
      schema: 'kontiki.lease/1',
      id,
      grantedTtl: 300,
      keys: ['leased'],
    });
    expect(await printed('lease', 'keep-alive', '--once', id)).toBe(
      `lease ${id} renewed for 300 s\n`,
    );
    expect(await printed('lease', 'revoke', id)).toBe('OK\n');
    expect((await kontiki('get', 'leased')).code).toBe(4);
  });

  test.each(['show', 'revoke', 'keep-alive'])('%s of no lease exits with 4', async what => {
    const { code, stderr } = await kontiki('lease', what, 'abc');
    expect(stderr).toContain('There is no lease abc');
    expect(code).toBe(4);
  });

  test('what is no id or time is a mistake of usage', async () => {
    expect((await kontiki('lease', 'show', 'xyz')).code).toBe(64);
    expect((await kontiki('lease', 'grant', 'soon')).code).toBe(64);
  });
});

describe('kontiki lock', () => {
  test('runs a command under the lock, with its token, and exits as it does', async () => {
    const script = 'echo "$KONTIKI_LOCK_TOKEN $ETCD_LOCK_KEY"; exit 7';
    const run = () => {
      const env = { KONTIKI_ENDPOINTS: endpoint };
      return runProgram(['lock', 'door', '--', 'sh', '-c', script], { env });
    };
    const first = await run();
    const second = await run();
    expect([first.code, second.code]).toEqual([7, 7]);
    expect(first.stdout).toMatch(/^\d+ door\/[0-9a-f]+\n$/);
    expect(Number.parseInt(second.stdout, 10)).toBeGreaterThan(Number.parseInt(first.stdout, 10));
  });

  test('is held until Ctrl-C, which gives it to the next one', async () => {
    const holder = start('lock', 'gate');
    const [key] = await holder.said(/gate\/[0-9a-f]+/);
    const busy = await kontiki('lock', '--wait', '0', 'gate', '--', 'true');
    expect(busy.stderr).toMatch(/The lock "gate" is held by .*\/\d+\.\n {2}next/);
    expect(busy.code).toBe(5);
    const next = start('lock', 'gate');
    await until('both are in the line', async () => {
      return (await printed('get', '--prefix', 'gate/', '--keys-only')).split('\n').length === 3;
    });
    holder.child.kill('SIGINT');
    expect((await holder.finished()).code).toBe(130);
    const [other] = await next.said(/gate\/[0-9a-f]+/);
    expect(other).not.toBe(key);
    next.child.kill('SIGTERM');
    await next.finished();
    expect(await printed('get', '--prefix', 'gate/')).toBe('');
  });

  test('ends the command when the lock is taken away', async () => {
    const holder = start('lock', 'taken', '--', 'sh', '-c', 'echo $ETCD_LOCK_KEY; exec sleep 100');
    const [key] = await holder.said(/taken\/[0-9a-f]+/);
    await printed('del', key);
    const { code, stderr } = await holder.finished();
    expect(stderr).toContain('The lock "taken" was taken away');
    expect(code).toBe(1);
  });

  test('ends what a script has started, also when nobody is left to tell it', async () => {
    const script = 'sleep 100 & echo "$ETCD_LOCK_KEY $!"; wait; true';
    for (const ending of ['taken away', 'stopped', 'killed']) {
      const holder = start('lock', 'script', '--', 'sh', '-c', script);
      const [, key, pid] = await holder.said(/(script\/[0-9a-f]+) (\d+)/);
      expect(await printed('get', key!)).toContain(key);
      if (ending === 'taken away') await printed('del', key!);
      else holder.child.kill(ending === 'stopped' ? 'SIGTERM' : 'SIGKILL');
      await until(`what the script has started ends when its lock is ${ending}`, () => {
        return !isRunning(Number(pid));
      });
      await holder.finished();
    }
  });

  test('of a command that there is not tells what it was taken for', async () => {
    const { code, stderr } = await kontiki('lock', 'door', 'no-such-program');
    expect(stderr).toContain('no-such-program: there is no such command');
    expect(code).toBe(64);
  });
});

test('kontiki elect: one is elected, an onlooker is told, and the next one goes on', async () => {
  const onlooker = start('elect', '--listen', 'boss');
  const one = start('elect', 'boss', '--value', 'one');
  await onlooker.said(/boss\/[0-9a-f]+\none\n/);
  const two = start('elect', 'boss', '--value', 'two', '--', 'sh', '-c', 'echo works; exit 3');
  await until('both stand', async () => {
    return (await printed('get', '--prefix', 'boss/', '--keys-only')).split('\n').length === 3;
  });
  expect(two.output).toBe('');
  one.child.kill('SIGINT');
  expect((await one.finished()).code).toBe(130);
  const { code, stdout } = await two.finished();
  expect([code, stdout.split('\n')[1]]).toEqual([3, 'works']);
  await onlooker.said(/\ntwo\n/);
});

describe('kontiki member', () => {
  test('a member is added, found by its name, moved and removed', async () => {
    const url = 'http://127.0.0.1:9';
    const id = (await printed('member', 'add', '--learner', 'b', url)).trim();
    expect(await printed('member', 'list')).toContain(`${id}, unstarted, , ${url}, , true`);
    const behind = await kontiki('member', 'promote', id);
    expect(behind.stderr).toContain('NOT applied');
    expect(behind.stderr).toContain('try again when the learner has caught up');
    const twice = await kontiki('member', 'add', 'c', url);
    expect(twice.stderr).toContain('Peer URLs already exists');
    const namesake = await kontiki('member', 'add', 'a', 'http://127.0.0.1:11');
    expect(namesake.stderr).toContain('A member named a already exists. Nothing was changed.');
    expect(await printed('member', 'update', id, 'http://127.0.0.1:10')).toBe('OK\n');
    expect(await printed('member', 'remove', id)).toBe('OK\n');
    expect((await printed('member', 'list')).trim().split('\n')).toHaveLength(1);
    const nobody = await kontiki('member', 'remove', 'aa');
    expect([nobody.code, nobody.stderr]).toEqual([4, expect.stringContaining('no member aa')]);
  });

  test('leadership goes to a member by its name', async () => {
    expect(await printed('transfer-leader', 'a')).toBe('OK\n');
    expect((await kontiki('transfer-leader', 'b')).code).toBe(4);
  });
});
