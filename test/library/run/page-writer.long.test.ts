// The real writer on three real nodes, against a model of the rows. Its binary commands are lost, delayed and repeated, and
// race with the drafted transactions of the other nodes.

import { expect, onTestFinished, test, vi } from 'vitest';
import { pause } from '../../../src/core/base/clock.ts';
import { KontikiError } from '../../../src/core/base/errors.ts';
import { Deposed, PageWriter, type Part } from '../../../src/library/run/state/page-writer.ts';
import { RunState } from '../../../src/library/run/state/run-state.ts';
import type { Page } from '../../../src/library/run-format/page-tables.ts';
import { Dice } from '../../support/dice.ts';
import { IS_PROOF } from '../../support/proof.ts';
import { VirtualLaunchers } from './virtual-launchers.ts';

const NEVER = new AbortController().signal;
const PAGE_SIZE = 64;
const ROWS = 'SELECT rowid, number, batch, hex(bytes) FROM kontiki_run_pages';
const hexOf = (bytes: Uint8Array) => Buffer.from(bytes).toString('hex');

async function opened(seed: number) {
  const world = new VirtualLaunchers(seed);
  onTestFinished(() => world.run(world.cluster.close()));
  await world.run(world.cluster.start());
  const states = [1, 2, 3].map(id => new RunState(world.cluster.node(id)));
  await world.run(states[0]!.open(roster => roster, NEVER));
  let epoch = 0;
  const claim = (state: RunState) => PageWriter.claim(state, { cluster: 1, epoch: ++epoch }, NEVER);
  return { world, states, claim };
}

async function* batchOf(...parts: Part[]): AsyncGenerator<Part> {
  yield* parts;
}

function lastPart(...pages: Page[]): Part {
  return { pages, size: { pageSize: PAGE_SIZE, pageCount: 1 } };
}

function pagesIn(state: RunState, batch: number, pageCount: number): string[] {
  const chunk = state.chunk(batch, { id: 0, pageSize: PAGE_SIZE, pageCount }, 1);
  return hexOf(chunk).match(new RegExp(`.{${2 * PAGE_SIZE}}`, 'g')) ?? [];
}

test.each(IS_PROOF ? [...Array(100).keys()] : [1, 2])('seed %i', async seed => {
  const dice = new Dice(seed);
  const { world, states, claim } = await opened(seed);
  const background: Promise<unknown>[] = [];
  const later = (ms: number, work: () => Promise<unknown>) =>
    background.push(pause(world.clock, dice.between(0, ms)).then(work));
  for (const state of states) {
    const propose = state.propose.bind(state);
    state.propose = async (command, signal) => {
      if (dice.chance(0.3)) later(200, () => propose(command, signal));
      if (dice.chance(0.2)) await pause(world.clock, dice.between(1, 10));
      if (dice.chance(0.85)) return propose(command, signal);
      if (dice.chance(0.5)) await propose(command, signal);
      throw new KontikiError('TIMEOUT', 'unknown', 'planted');
    };
  }

  let state = states[0]!;
  let writer = await world.run(claim(state));
  /** Also has the pages beyond the end, so that a file grows back to bytes that the writer has sent before. */
  let image: Buffer[] = [];
  let pageCount = 0;
  const padded = (pages: Buffer[], count: number) =>
    pages.slice(0, count).map(page => hexOf(page).padEnd(2 * PAGE_SIZE, '0'));
  let changes = 0;
  for (let round = 0; round < 40; round++) {
    const next = [...image];
    const count = dice.chance(0.3) ? dice.between(1, 8) : pageCount || 1;
    const changed = (number: number): Page => {
      const page = Buffer.alloc(dice.chance(0.8) ? PAGE_SIZE : dice.between(0, PAGE_SIZE));
      next[number - 1]?.copy(page);
      page[dice.between(0, PAGE_SIZE - 1)] = dice.between(0, 255);
      next[number - 1] = page;
      return [number, page];
    };
    const batch = writer.pointer.batch + 1;
    const isWhole = dice.chance(0.85);
    async function* parts(): AsyncGenerator<Part> {
      for (let staged = dice.pick([0, 0, 1, 7]); staged > 0; staged--) {
        const number = dice.between(1, count);
        const mustLand = dice.chance(0.2);
        yield { pages: [changed(number)], mustLand };
        if (mustLand && successor === null)
          expect(pagesIn(state, batch, number).at(-1)).toBe(padded(next.slice(number - 1), 1)[0]);
      }
      if (!isWhole) throw new Error('unreadable');
      const numbers = [1, 2, 3].map(() => dice.between(1, count));
      for (let added = pageCount + 1; added <= count; added++) numbers.push(added);
      yield { pages: numbers.map(changed), size: { pageSize: PAGE_SIZE, pageCount: count } };
    }
    if (dice.chance(0.5)) {
      const seed = `${++changes}`;
      later(20, () => dice.pick(states).change(roster => ({ ...roster, seed }), NEVER));
    }
    const other = dice.pick(states);
    const successor = dice.chance(0.2)
      ? pause(world.clock, dice.between(0, 10)).then(() => claim(other))
      : null;
    const alongside = dice.chance(0.1) ? <T>(roster: T) => roster : undefined;
    const error = await world.run(writer.write(parts(), alongside).then(() => null, String));
    const allowed = [isWhole ? null : 'Error: unreadable', successor && String(new Deposed())];
    expect(successor === null ? allowed.slice(0, 1) : allowed).toContain(error);
    const mayHaveCommitted = error === null || writer.isInDoubt;
    if (successor !== null) [state, writer] = [other, await world.run(successor)];
    else if (!isWhole) await world.run(writer.discard());
    expect(error === null ? [batch] : [batch - 1, mayHaveCommitted && batch]).toContain(
      writer.pointer.batch,
    );
    if (writer.pointer.batch === batch) [image, pageCount] = [next, count];
    while (!writer.isTidy && dice.chance(0.7)) await world.run(writer.tidy());
    expect(state.pointer.pageCount).toBe(pageCount);
    expect(pagesIn(state, state.pointer.batch, pageCount)).toEqual(padded(image, pageCount));
  }

  while (!writer.isTidy) await world.run(writer.tidy());
  await world.run(Promise.all(background));
  await world.clock.advance(500);
  const [first, ...others] = world.cluster.nodes.map(node =>
    node.localRead(({ db }) => db.prepare(ROWS).all()),
  );
  expect([first!.length, others]).toEqual([pageCount, [first, first]]);
});

test('a small batch is one command with the changed bytes, and a large one has four parts in flight', async () => {
  const { world, states, claim } = await opened(1);
  const state = states[0]!;
  const writer = await world.run(claim(state));
  const page = Buffer.alloc(PAGE_SIZE, 1);
  await world.run(writer.write(batchOf(lastPart([1, page]))));
  const drafts = vi.spyOn(state, 'transaction');
  const commands = vi.spyOn(state, 'propose');
  await world.run(writer.write(batchOf(lastPart([1, page.fill(2, 8, 10)]))));
  expect(commands.mock.calls.map(([command]) => command.length < 20)).toEqual([true]);
  expect(pagesIn(state, 2, 1)).toEqual([hexOf(page)]);

  world.isolate(world.machines[0]!, true);
  const written = writer.write(batchOf(...Array(9).fill({ pages: [[1, page]] }), lastPart()));
  await world.clock.advance(100);
  expect(commands).toHaveBeenCalledTimes(1 + 4);
  world.heal();
  expect([await world.run(written), drafts.mock.calls]).toEqual([true, []]);
});

test.each(['a staged batch has replaced', 'tidy() has deleted', 'a draft has overwritten'])(
  'a row that %s is not patched from its earlier bytes',
  async event => {
    const { world, states, claim } = await opened(1);
    const writer = await world.run(claim(states[0]!));
    const [own, other] = [1, 2].map(value => Buffer.alloc(PAGE_SIZE, value)) as [Buffer, Buffer];
    const write = (...parts: Part[]) => world.run(writer.write(batchOf(...parts)));
    const only = (bytes: Buffer): Part => ({
      pages: [[2, bytes]],
      size: { pageSize: PAGE_SIZE, pageCount: 2 },
    });
    await write(only(own));
    if (event.includes('staged')) await write({ pages: [] }, only(other));
    else if (event.includes('draft'))
      await world.run(writer.write(batchOf(only(other)), roster => roster));
    else {
      await write(lastPart());
      while (!writer.isTidy) await world.run(writer.tidy());
    }
    await write(only(own));
    expect(pagesIn(states[0]!, writer.pointer.batch, 2)[1]).toBe(hexOf(own));
  },
);

test('after an error that no retry ends, the epoch writes nothing more', async () => {
  const { world, states, claim } = await opened(1);
  const writer = await world.run(claim(states[0]!));
  vi.spyOn(states[0]!, 'propose').mockRejectedValueOnce(new Error('planted'));
  const part = lastPart([1, Buffer.alloc(PAGE_SIZE)]);
  await expect(world.run(writer.write(batchOf({ pages: [] }, part)))).rejects.toThrow('planted');
  await expect(world.run(writer.discard())).rejects.toThrow('planted');
  await expect(world.run(writer.write(batchOf(part)))).rejects.toThrow('planted');
  expect(states[0]!.pointer.batch).toBe(0);
});
