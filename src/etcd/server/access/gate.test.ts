// What a command meets at its place in the log, whatever the member that was called has believed.

import { readFileSync } from 'node:fs';
import { Readable } from 'node:stream';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { etcdErrors } from '../../api/errors.ts';
import { Table } from '../../kv/backend/backend.ts';
import { MemoryBackend } from '../../kv/backend/memory.ts';
import { EMPTY } from '../../kv/bytes.ts';
import { CommandTag } from '../../kv/commands/command-tag.ts';
import { KvMachine } from '../../kv/kv-machine.ts';
import { leaseKey } from '../../kv/mvcc/record.ts';
import {
  ANONYMOUS_CALLER,
  type CallerHeader,
  commandWithCaller,
  encodeCallerHeader,
} from '../formats/caller-header.ts';
import { fromJson } from '../gateway/from-json.ts';
import { ACCOUNT_CHANGES } from './account-changes.ts';
import { AccessGate } from './gate.ts';
import { rightsFrom } from './rights.ts';

/** Stored in formats 4: root, a user app that may write the key k, permissions on, and a member's NOSPACE. */
const SAMPLE: { commands: string[]; image: string } = JSON.parse(
  readFileSync(new URL('../../../../test/etcd/access/formats-4.json', import.meta.url), 'utf8'),
);
const AT = { term: 1, index: 1 };
const key = btoa('k');

function command(
  stamp: Partial<CallerHeader> | null,
  tag: number,
  message: string,
  request: object,
): Uint8Array {
  const head = stamp === null ? EMPTY : encodeCallerHeader({ ...ANONYMOUS_CALLER, ...stamp });
  return commandWithCaller(head, tag, fromJson(message, JSON.stringify(request)));
}

const put = (stamp: Partial<CallerHeader> | null): Uint8Array =>
  command(stamp, CommandTag.PUT, 'PutRequest', { key });
const revoke = (user: string): Uint8Array =>
  command({ user }, ACCOUNT_CHANGES.roleRevokePermission.tag, 'AuthRoleRevokePermissionRequest', {
    role: 'app',
    key,
  });

/** The results of these commands, in one batch behind those of the sample. */
function applied(...commands: Uint8Array[]): unknown[] {
  const kv = new KvMachine(new MemoryBackend());
  new AccessGate(kv, null);
  const all = [...SAMPLE.commands.map(hex => Buffer.from(hex, 'hex')), ...commands];
  return kv.apply(all.map(data => ({ data })))!.slice(-commands.length);
}

test('a write behind the end of its permission is refused, also in the same batch', () => {
  const results = applied(put({ user: 'app' }), revoke('root'), put({ user: 'app' }));
  expect(results).toMatchObject([{ revision: 2 }, { revision: 2 }, etcdErrors.permissionDenied]);
});

test('a write that was let in before permissions were on is refused', () => {
  expect(applied(put(null), put({}))).toEqual([etcdErrors.userEmpty, etcdErrors.userEmpty]);
});

test('a token of an earlier password writes nothing, and only root changes roles', () => {
  expect(applied(put({ user: 'app', signedAt: 1 }), revoke('app'))).toEqual([
    etcdErrors.invalidAuthToken,
    etcdErrors.permissionDenied,
  ]);
});

test('a member compacts without being a user', () => {
  expect(
    applied(command({ isMember: true }, CommandTag.COMPACT, 'CompactionRequest', { revision: 1 })),
  ).toEqual([{ revision: 1 }]);
});

test('a malformed request is refused, and a kind of a later release stops the member', () => {
  const stamp = encodeCallerHeader({ ...ANONYMOUS_CALLER, user: 'app' });
  expect(applied(commandWithCaller(stamp, CommandTag.PUT, Uint8Array.of(10, 9)))).toMatchObject([
    { code: 13 },
  ]);
  expect(() => applied(commandWithCaller(stamp, 0xee, EMPTY))).toThrow('no commands of kind 238');
});

test("a leader's snapshot brings users, roles and alarms along", async () => {
  const kv = new KvMachine(new MemoryBackend());
  const { alarms } = new AccessGate(kv, null);
  await kv.restore(AT, Readable.from([Buffer.from(SAMPLE.image, 'base64')]));
  expect(kv.apply([{ data: put(null) }, { data: put({ user: 'app' }) }])).toMatchObject([
    etcdErrors.userEmpty,
    { revision: 2 },
  ]);
  expect(alarms.all).toEqual([{ member: '7', alarm: 1, isOwn: true }]);
});

test('merged ranges allow a range, or a lease, exactly when they allow each of its keys', async () => {
  const point = fc.integer({ min: 1, max: 9 });
  // An end of 0 is open, and none is a single key. Halves stand for the keys between two.
  const range = fc.tuple(point, fc.option(fc.nat(9))).filter(([from, to]) => !to || from < to);
  const keysOf = ([from, to]: [number, number | null]): number[] =>
    to === null ? [from] : Array.from({ length: 2 * ((to || 10) - from) }, (_, i) => from + i / 2);
  const bytesOf = ([from, to]: [number, number | null]) => ({
    permType: 0,
    key: Uint8Array.of(from),
    rangeEnd: to === null ? EMPTY : Uint8Array.of(to),
  });
  await fc.assert(
    fc.property(
      fc.array(range, { maxLength: 5 }),
      range,
      fc.uniqueArray(point),
      (granted, asked, leased) => {
        const { read } = rightsFrom({ user: 'u', roles: [], since: 0 }, granted.map(bytesOf));
        const isGranted = (one: number): boolean => granted.flatMap(keysOf).includes(one);
        const view = new MemoryBackend();
        for (const one of leased)
          view.put(Table.ATTACHED, leaseKey(-1n, Uint8Array.of(one)), EMPTY, true);
        expect(read.has(bytesOf(asked).key, bytesOf(asked).rangeEnd)).toBe(
          keysOf(asked).every(isGranted),
        );
        expect(read.hasKeysOf(-1n, view)).toBe(leased.every(isGranted));
      },
    ),
    { numRuns: 2000 },
  );
});

test.each([0, 1, 127, 128, 20_000])(
  'a second key behind a value of %i bytes is the one that counts',
  length => {
    const own = command({ user: 'app' }, CommandTag.PUT, 'PutRequest', {
      key,
      value: btoa('v'.repeat(length)),
    });
    expect(applied(own, Uint8Array.of(...own, 10, 1, 120))).toMatchObject([
      { revision: 2 },
      etcdErrors.permissionDenied,
    ]);
  },
);
