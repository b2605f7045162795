import { EventEmitter } from 'node:events';
import { expect, test } from 'vitest';
import { clientSocketsMax, parseLimits } from '../../../core/base/system-descriptors.ts';
import { ConnectionLimiter } from './descriptors.ts';

class Socket extends EventEmitter {
  destroyed = false;
  destroy(): void {
    this.destroyed = true;
  }
}

test('clients get what is left after the log, the database and the peers', () => {
  expect(clientSocketsMax(1024)).toBe(874);
  expect(clientSocketsMax(200)).toBe(100);
  expect(clientSocketsMax(Number.POSITIVE_INFINITY)).toBe(Number.POSITIVE_INFINITY);
  const limits =
    'Max stack size    8388608   unlimited  bytes\nMax open files    1024      4096       files\n';
  expect(parseLimits(limits)).toBe(1024);
  expect(
    parseLimits('Max open files            unlimited            unlimited            files'),
  ).toBe(Number.POSITIVE_INFINITY);
});

test('a client that finds all places taken is turned away, and one that leaves makes room', () => {
  const places = new ConnectionLimiter(2);
  const accepted: Socket[] = [];
  // Two listeners, one account.
  const [first, second] = [1, 2].map(() => places.admit<Socket>(socket => accepted.push(socket)));
  const sockets = Array.from({ length: 4 }, () => new Socket());
  first!(sockets[0]!);
  second!(sockets[1]!);
  first!(sockets[2]!);
  expect(sockets.map(socket => socket.destroyed)).toEqual([false, false, true, false]);
  sockets[0]!.emit('close');
  second!(sockets[3]!);
  expect(accepted).toEqual([sockets[0], sockets[1], sockets[3]]);
  expect([places.taken, places.refused]).toEqual([2, 1]);
});
