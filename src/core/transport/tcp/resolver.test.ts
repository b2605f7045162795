import assert from 'node:assert/strict';
import type { LookupAddress } from 'node:dns';
import { afterEach, beforeEach, describe, test, vi } from 'vitest';
import { CachingResolver } from './resolver.ts';

type Answer = (error: Error | null, addresses: LookupAddress[]) => void;

/** A name server that answers when the test says so. */
class Server {
  readonly asked: { readonly name: string; readonly answer: Answer }[] = [];
  readonly names = new CachingResolver((name, _options, answer) =>
    this.asked.push({ name, answer }),
  );

  find(name: string): Promise<string[]> {
    return new Promise((resolve, reject) => {
      this.names.lookup(name, { all: true }, (error, found) => {
        if (error !== null) reject(error);
        else resolve((found as LookupAddress[]).map(({ address }) => address));
      });
    });
  }

  answer(address: string | null): void {
    const { answer } = this.asked.shift()!;
    if (address === null) answer(Object.assign(new Error(), { code: 'EAI_AGAIN' }), []);
    else answer(null, [{ address, family: 4 }]);
  }
}

beforeEach(() => {
  vi.useFakeTimers();
});
afterEach(() => {
  vi.useRealTimers();
});

describe('look-ups of peers', () => {
  test('are shared by all who ask for a name', async () => {
    const server = new Server();
    const both = Promise.all([server.find('a'), server.find('a')]);
    assert.equal(server.asked.length, 1);
    server.answer('10.0.0.1');
    assert.deepEqual(await both, [['10.0.0.1'], ['10.0.0.1']]);
  });

  test('fall back on the address that was found last', async () => {
    const server = new Server();
    const first = server.find('a');
    server.answer('10.0.0.1');
    await first;
    const silent = server.find('a');
    vi.advanceTimersByTime(1000);
    assert.deepEqual(await silent, ['10.0.0.1']);
    server.answer(null);
    const failed = server.find('a');
    assert.deepEqual(await failed, ['10.0.0.1'], 'an error takes nothing away');
  });

  test('of a silent server rest as long as they took, and are one at a time', async () => {
    const server = new Server();
    for (const name of ['a', 'b']) {
      const slow = server.find(name);
      vi.advanceTimersByTime(10_000);
      server.answer(null);
      await assert.rejects(slow, { code: 'EAI_AGAIN' });
    }
    await assert.rejects(server.find('b'), { code: 'EAI_AGAIN' });
    assert.equal(server.asked.length, 0, 'b has just held a thread for ten seconds');
    vi.advanceTimersByTime(10_000);
    const again = server.find('a');
    await assert.rejects(server.find('b'), { code: 'EAI_AGAIN' });
    assert.deepEqual(
      server.asked.map(({ name }) => name),
      ['a'],
    );
    const quick = server.find('c');
    assert.equal(server.asked.length, 2, 'others are not held up');
    server.answer('10.0.0.1');
    server.answer('10.0.0.3');
    assert.deepEqual(await Promise.all([again, quick]), [['10.0.0.1'], ['10.0.0.3']]);
  });

  test('of localhost give both families, whatever the hosts file says', async () => {
    assert.deepEqual(await new Server().find('localhost'), ['127.0.0.1', '::1']);
  });

  test('give one address to who wants one', async () => {
    const server = new Server();
    const found = new Promise(resolve => {
      server.names.lookup('a', {}, (_error, address, family) => resolve([address, family]));
    });
    server.answer('10.0.0.1');
    assert.deepEqual(await found, ['10.0.0.1', 4]);
  });
});
