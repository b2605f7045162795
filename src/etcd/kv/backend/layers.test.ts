// The tree and the layers of pending changes, against a sorted map.

import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'vitest';
import { Dice } from '../../../../test/support/dice.ts';
import { EMPTY } from '../bytes.ts';
import { Table, type View } from './backend.ts';
import { CowTree } from './cow-tree.ts';
import { MemoryBackend } from './memory.ts';
import { LayeredView, Overlay } from './overlay.ts';
import { SharedSnapshot } from './shared-snapshot.ts';

const keyOf = (n: number) => Uint8Array.of(n >> 8, n);
const numberOf = (key: Uint8Array) => 256 * key[0]! + key[1]!;

function entriesIn(model: ReadonlyMap<number, number>, from: number, to: number | null) {
  return [...model].filter(([n]) => n >= from && n < (to ?? Infinity)).sort(([a], [b]) => a - b);
}

test('a tree that grows to three levels and is emptied equals a map, and so do its frozen copies', () => {
  const dice = new Dice(1);
  const tree = new CowTree<number>();
  const model = new Map<number, number>();
  const copies: [CowTree<number>, Map<number, number>][] = [];
  const order = Array.from({ length: 6000 }, (_, i) => (i * 2741) % 6000);
  for (const [step, n] of [...order, ...order.toReversed()].entries()) {
    const other = dice.between(0, 6000);
    if (step < order.length || dice.chance(0.02)) {
      equal(tree.set(keyOf(other), step), model.get(other));
      model.set(other, step);
    }
    equal(tree.get(keyOf(n)), model.get(n));
    if (step >= order.length) {
      equal(tree.delete(keyOf(n)), model.get(n));
      model.delete(n);
    }
    if (step % 1000 === 999) copies.push([tree.freeze(), new Map(model)]);
  }
  for (const [copy, expected] of copies) {
    equal(copy.size, expected.size);
    const from = dice.between(0, 3000);
    const to = dice.pick([null, dice.between(3000, 6000)]);
    const cursorOf = () => copy.cursor(keyOf(from), to === null ? null : keyOf(to));
    const found = [];
    for (const cursor = cursorOf(); cursor.next();)
      found.push([numberOf(cursor.key), cursor.value]);
    deepEqual(found, entriesIn(expected, from, to));
    const cursor = cursorOf();
    let count = 0;
    while (cursor.next()) count += 1 + cursor.skipLeaf();
    deepEqual([count, cursor.next(), cursor.skipLeaf()], [found.length, false, 0]);
    const closed = cursorOf();
    closed.close();
    equal(closed.next(), false);
  }
});

function checkView(dice: Dice, view: View, model: ReadonlyMap<number, number>): void {
  const n = dice.between(0, 30);
  const end = dice.pick([null, dice.between(0, 30)]);
  const from = keyOf(n);
  const to = end === null ? null : keyOf(end);
  const expected = entriesIn(model, n, end);
  for (const value of [view.get(Table.LIVE, from), view.peek(Table.LIVE, from)])
    equal(value && numberOf(value), model.get(n));
  for (const cursor of [view.scan(Table.LIVE, from, to), view.peekScan(Table.LIVE, from, to)]) {
    const found = [];
    while (cursor.next()) found.push([numberOf(cursor.key), numberOf(cursor.value)]);
    deepEqual([found, cursor.next()], [expected, false]);
  }
  let total = 0;
  for (let next: Uint8Array | null = from; next !== null;) {
    const part = view.count(Table.LIVE, next, to, dice.between(1, 5));
    total += part.count;
    next = part.next;
  }
  equal(total, expected.length);
}

test.each([1, 2, 3])('layers over tables read and count as a map does, seed %i', seed => {
  const dice = new Dice(seed);
  const base = new MemoryBackend();
  const model = new Map<number, number>();
  const layers: Overlay[] = [];
  for (const target of [base, new Overlay(), new Overlay(), new Overlay()]) {
    if (target instanceof Overlay) layers.unshift(target);
    let bytes = 0;
    for (let step = 1; step <= 60; step++) {
      const frozen = layers.map(layer => layer.freeze());
      const before = new LayeredView(frozen, new SharedSnapshot(base.snapshot()).share());
      const modelBefore = new Map(model);
      const n = dice.between(0, 30);
      if (model.has(n) && dice.chance(0.5)) {
        target.remove(Table.LIVE, keyOf(n));
        model.delete(n);
      } else {
        target.put(Table.LIVE, keyOf(n), keyOf(step), !model.has(n));
        model.set(n, step);
      }
      bytes += 250 + (model.has(n) ? 4 : 2);
      if (target instanceof Overlay) deepEqual([target.changes, target.bytes], [step, bytes]);
      checkView(dice, new LayeredView(layers, base), model);
      checkView(dice, before, modelBefore);
      if (target === base) equal(base.size().inUseBytes, (64 + 4) * model.size);
    }
  }
  equal(new LayeredView(layers, base).scan(Table.LOG, EMPTY, null).next(), false);
});
