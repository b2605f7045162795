import { expect, test } from 'vitest';
import { entry } from '../../../../test/support/core-cluster.ts';
import { MemoryBackend } from '../../kv/backend/memory.ts';
import { KvMachine } from '../../kv/kv-machine.ts';
import { hexId, innerId, wideId } from '../config/identity.ts';
import { ServerMachine } from './machine.ts';
import { MemberTable } from './members.ts';

// As they stand in logs.
const RELEASED = '\x80{"id":1,"name":"a","peerUrls":[],"clientUrls":[],"commands":2}';
const WIDE = '\x80{"id":1,"name":"a","peerUrls":[],"clientUrls":[],"commands":2,"wideIds":true}';

test.each([
  ['1', [RELEASED, WIDE]],
  ['1020000000000001', [WIDE, RELEASED]],
])('the id %s stays, whatever members say later, and after a restart', (shown, commands) => {
  const kv = new KvMachine(new MemoryBackend());
  const machine = new ServerMachine(kv, () => {});
  for (const [i, command] of commands.entries()) {
    const last = { ...entry(i + 1, 1, 'command'), data: Buffer.from(command, 'latin1') };
    machine.apply([last], { has: () => false });
    machine.commit(last, new Map());
  }
  const table = new MemberTable([], 'http');
  new ServerMachine(kv, member => table.set(member));
  expect(hexId(table.shownId(1))).toBe(shown);
});

test('a wide id has sixteen digits, and leads back', () => {
  for (const id of [1, 0x77f, 0x780, Number.MAX_SAFE_INTEGER]) {
    expect([hexId(wideId(id)).length, innerId(wideId(id))]).toEqual([16, id]);
  }
});
