import { expect, test } from 'vitest';
import { FIRST_CLIENT } from '../../../lab/cluster/failure.ts';
import { type ClientOperation, History } from '../../../lab/cluster/history.ts';

/** Plays events such as `0 put a;`, `1 get`, `0 ok` and `1 ok a;` on one key. Returns the operations of the first contradiction. */
function contradictionIn(...events: string[]): string[] | null {
  const history = new History();
  const open: ClientOperation[] = [];
  for (const [ms, event] of events.entries()) {
    const [client, kind, value = ''] = event.split(' ') as [string, 'get' | 'put' | 'ok', string?];
    if (kind !== 'ok') {
      open[+client] = history.call(FIRST_CLIENT + +client, { kind, key: 'k', value }, ms);
      continue;
    }
    const operation = open[+client]!;
    const verdict = history.returned(operation, operation.input.kind === 'get' ? value : null, ms);
    expect(verdict).not.toBe('undecided');
    if (verdict === 'illegal')
      return history.shown(history.contradiction(operation)).map(({ text }) => text);
  }
  return null;
}

const appended = (...values: string[]): string[] =>
  values.flatMap(value => [`0 append ${value}`, '0 ok']);

test('a get may see a write that is still pending, or not', () => {
  expect(contradictionIn('0 put a;', '1 get', '1 ok', '1 get', '1 ok a;')).toBeNull();
});

test('a pending write that one get has seen must be seen by the next', () => {
  expect(contradictionIn('0 append a;', '1 get', '1 ok a;', '2 get', '2 ok')).toEqual([
    'append("k", "a;")',
    'get("k") → "a;"',
    'get("k") → ""',
  ]);
});

test('two appends in the wrong order are shown without the others', () => {
  expect(contradictionIn(...appended('a;', 'b;', 'c;', 'd;'), '1 get', '1 ok a;c;b;d;')).toEqual([
    'append("k", "b;")',
    'append("k", "c;")',
    'get("k") → "…c;b;…"',
  ]);
});

test('an old value is shown with the put that wrote it and the put that replaced it', () => {
  const puts = ['a;', 'b;', 'c;'].flatMap(value => [`0 put ${value}`, '0 ok']);
  expect(contradictionIn(...puts, '1 get', '1 ok b;')).toEqual([
    'put("k", "b;")',
    'put("k", "c;")',
    'get("k") → "b;"',
  ]);
});

test('twelve concurrent appends are decided, although they have 479 million orders', () => {
  const ids = [...Array(12).keys()];
  const events = [...ids.map(id => `${id} append ${id};`), ...ids.map(id => `${id} ok`), '0 get'];
  const values = ids.map(id => `${id};`).reverse();
  expect(contradictionIn(...events, `0 ok ${values.join('')}`)).toBeNull();
});

test('a get that has read a put of the empty string is not blamed for a later result', () => {
  const emptied = ['0 put a;', '0 ok', '0 put', '0 ok', '1 get', '1 ok'];
  expect(contradictionIn(...emptied, ...appended('b;'), '1 get', '1 ok')).toEqual([
    'put("k", "")',
    'append("k", "b;")',
    'get("k") → ""',
  ]);
});
