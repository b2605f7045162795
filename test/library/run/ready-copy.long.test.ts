// Rule `ready-copy`: the real writer and the real copy on a real node, against a model of the file.

import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { ReadyCopy } from '../../../src/library/run/copy/ready-copy.ts';
import { storedFile } from '../../../src/library/run/launcher/stored-file.ts';
import { PageWriter, type Part } from '../../../src/library/run/state/page-writer.ts';
import { RunState } from '../../../src/library/run/state/run-state.ts';
import type { Page } from '../../../src/library/run-format/page-tables.ts';
import { Dice } from '../../support/dice.ts';
import { IS_PROOF } from '../../support/proof.ts';
import { VirtualLaunchers } from './virtual-launchers.ts';

const NEVER = new AbortController().signal;
/** A chunk has four or eight such pages. */
const PAGE_SIZES = [65_536, 32_768];

async function opened() {
  const folder = fs.mkdtempDisposableSync(join(tmpdir(), 'kontiki-copy-'));
  const world = new VirtualLaunchers(1, 1);
  onTestFinished(() => world.run(world.cluster.close()).finally(folder.remove));
  await world.run(world.cluster.start());
  const state = new RunState(world.cluster.node(1));
  await world.run(state.open(roster => roster, NEVER));
  let epoch = 0;
  const claim = () => world.run(PageWriter.claim(state, { cluster: 1, epoch: ++epoch }, NEVER));
  const current = vi.fn(() => storedFile(state, state.pointer));
  const copy = new ReadyCopy(join(folder.path, 'ready.db'), () => {});
  const model = { image: [] as number[], pageSize: PAGE_SIZES[0]!, writer: await claim() };
  /** Without `isWhole`, the last part is lost, and another epoch begins. */
  async function write(
    image: number[],
    { partPages = 99, pageSize = model.pageSize, isWhole = true } = {},
  ) {
    async function* parts(): AsyncGenerator<Part> {
      const pages = image.flatMap((value, i): Page[] =>
        value === model.image[i] && pageSize === model.pageSize
          ? []
          : [[i + 1, Buffer.alloc(pageSize, value)]],
      );
      while (pages.length > partPages) yield { pages: pages.splice(0, partPages) };
      if (isWhole) yield { pages, size: { pageSize, pageCount: image.length } };
    }
    await world.run(model.writer.write(parts()));
    Object.assign(model, isWhole ? { image, pageSize } : { writer: await claim() });
  }
  const copied = () => {
    const bytes = fs.readFileSync(copy.root);
    return Array.from(
      { length: bytes.length / model.pageSize },
      (_, i) => bytes[(i + 1) * model.pageSize - 1],
    );
  };
  return { world, state, model, copy, current, write, copied };
}

test.each(IS_PROOF ? [...Array(50).keys()] : [1])(
  'the copy has the pages of the cluster, whatever was written during its updates: seed %i',
  async seed => {
    const dice = new Dice(seed);
    const { world, state, model, copy, current, write, copied } = await opened();
    const change = () => {
      const length = dice.chance(0.3) ? dice.between(1, 12) : model.image.length || 1;
      const share = dice.pick([0.1, 0.8]);
      const image = Array.from(
        { length },
        (_, i) => (dice.chance(share) ? undefined : model.image[i]) ?? dice.between(1, 255),
      );
      const pageSize = dice.chance(0.1) ? dice.pick(PAGE_SIZES) : model.pageSize;
      return write(image, {
        partPages: dice.pick([2, 99]),
        pageSize,
        isWhole: model.image.length === 0 || dice.chance(0.85),
      });
    };
    await change();
    for (let round = 0; round < 25; round++) {
      if (dice.chance(0.2)) state.outages += 1;
      await change();
      await Promise.all([copy.catchUp(current), dice.chance(0.6) && change().then(change)]);
      if (!model.writer.isTidy && dice.chance(0.5)) await world.run(model.writer.tidy());
      await copy.catchUp(current);
      expect(copied()).toEqual(model.image);
    }
    while (!model.writer.isTidy) await world.run(model.writer.tidy());
    expect(world.rowsAt(world.machines[0]!)).toBe(model.image.length);
  },
);

test.each([
  ['a small batch', () => {}, 0],
  ['the state may have been repaired', (_: string, state: RunState) => state.outages++, 3],
  ['another program has replaced it', (path: string) => fs.writeFileSync(path, 'other'), 3],
])('the chunks that an update compares after %s', async (_, disturb, chunks) => {
  const { state, copy, current, write, copied } = await opened();
  await write(Array(12).fill(1));
  await copy.catchUp(current);
  disturb(copy.root, state);
  copy.distrust();
  await write(Array(12).fill(1).with(5, 2));
  const reads = vi.spyOn(state, 'chunk');
  await copy.catchUp(current);
  expect([reads.mock.calls.length, copied()]).toEqual([chunks, Array(12).fill(1).with(5, 2)]);
});
