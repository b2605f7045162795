// Rules 22 to 27: writers in other processes change a folder and its databases, while the real reader, gate, state and copy
// replicate it. Each batch must be a state that the folder has had, and an answer must follow the steps before it.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { ReadyCopy } from '../../../../src/library/run/copy/ready-copy.ts';
import { Tree } from '../../../../src/library/run/copy/tree.ts';
import { FolderReader } from '../../../../src/library/run/folder/folder-reader.ts';
import { systemQueueSize, Watcher } from '../../../../src/library/run/folder/watcher.ts';
import { limitWal } from '../../../../src/library/run/wal/wal-limits.ts';
import { WalReader } from '../../../../src/library/run/wal/wal-reader.ts';
import { Dice } from '../../../support/dice.ts';
import { IS_PROOF } from '../../../support/proof.ts';
import { oneNode, openGate } from './one-node.ts';
import { DATABASES, describeFolder, NAMED, stepsOf } from './steps.ts';

const STEPS = 700;
const TRIES_MAX = 8;
const SLEEPER = new Int32Array(new SharedArrayBuffer(4));

/** A process that changes its own subfolder. The same steps on another folder are its model. */
class Writer {
  readonly name: string;
  readonly process;
  /** The first step whose state the last batch had. */
  replicated = 0;
  readonly #control: number;
  readonly #states: string[];
  #wanted = 0;

  constructor(folder: string, seed: number) {
    this.name = `writer${seed}`;
    const [root, model, control] = [`data/${this.name}`, `model${seed}`, `control${seed}`].map(
      one => join(folder, one),
    ) as [string, string, string];
    for (const path of [root, model]) fs.mkdirSync(path, { recursive: true });
    fs.writeFileSync(control, Int32Array.of(0, -1));
    this.#control = fs.openSync(control, 'r+');
    const args = [join(import.meta.dirname, 'steps.ts'), root, `${seed}`, `${STEPS}`, control];
    this.process = spawn(process.execPath, args, { stdio: ['ignore', 'inherit', 'inherit'] });
    const exited = once(this.process, 'exit');
    onTestFinished(async () => {
      this.process.kill('SIGKILL');
      await exited;
      fs.closeSync(this.#control);
    });
    const counters = Object.fromEntries(Object.keys(DATABASES).map(name => [name, 0]));
    const state = () => [...describeFolder(model), Object.values(counters)].join('\n');
    this.#states = [state()];
    for (const { database, run } of stepsOf(seed, STEPS)) {
      if (database === undefined) run(model, null as never);
      else counters[database]!++;
      this.#states.push(state());
    }
  }

  get done(): number {
    const done = new Int32Array(1);
    fs.readSync(this.#control, done, 0, 4, 4);
    return done[0]!;
  }

  /** @param waits Blocks the event loop until the steps are done, as other work of a launcher could. */
  advance(steps: number, waits: boolean): void {
    this.#wanted = Math.min(STEPS, this.#wanted + steps);
    fs.writeSync(this.#control, Int32Array.of(this.#wanted), 0, 4, 0);
    for (const until = Date.now() + 60_000; waits && this.done < this.#wanted;) {
      if (Date.now() > until) throw new Error('the writer hangs');
      Atomics.wait(SLEEPER, 0, 0, 1);
    }
  }

  /** Returns false unless the copy has a state from the previous batch's on. */
  follows(copy: string, scratch: string): boolean {
    const root = join(copy, this.name);
    const counters = Object.keys(DATABASES).map(name => {
      for (const end of ['', '-wal', '-shm', '-journal'])
        if (fs.existsSync(join(root, name + end)))
          fs.copyFileSync(join(root, name + end), scratch + end);
        else fs.rmSync(scratch + end, { force: true });
      try {
        using db = new DatabaseSync(scratch);
        db.exec('PRAGMA synchronous = OFF');
        const isWhole = db.prepare('PRAGMA integrity_check').get()!['integrity_check'] === 'ok';
        return isWhole && db.prepare('SELECT value FROM counter').get()!['value'];
      } catch {
        return 'damaged';
      }
    });
    const state = [...describeFolder(root), counters].join('\n');
    const step = this.#states.indexOf(state, this.replicated);
    if (step >= 0) this.replicated = step;
    return step >= 0;
  }

  /** Many steps change nothing. */
  hasReached(step: number): boolean {
    return (
      this.#states.lastIndexOf(this.#states[this.replicated]!, step) === step ||
      this.replicated >= step
    );
  }
}

interface Trial {
  readonly seed: number;
  readonly queueSize?: number | null;
  /** The share of rounds that begin with more events than the system's queue holds. */
  readonly floods?: number;
}

async function verdictOf({ seed, queueSize = systemQueueSize(), floods = 0.1 }: Trial) {
  const dice = new Dice(seed);
  const { folder, claim, current, rows } = await oneNode();
  const root = join(folder, 'data');
  const writers = [2 * seed, 2 * seed + 1].map(one => new Writer(folder, one));
  for (const one of writers) one.advance(0, true);
  const noise = ['x', 'y'].map(name => join(root, name));
  for (const path of noise) fs.writeFileSync(path, '');
  let suspensions = 0;
  const whileSuspended = async (work: () => Promise<void>) => {
    if (suspensions++ === 0) for (const one of writers) one.process.kill('SIGSTOP');
    await work();
    if (--suspensions === 0) for (const one of writers) one.process.kill('SIGCONT');
  };
  const reader = new FolderReader({
    ...{ root, queueSize, tree: new Tree(), log() {}, onChanged() {}, onCost() {} },
    ...{ readBlocks: current().stagedBlocks, onlyAppends: () => false },
    suspend: until => void whileSuspended(() => until),
    // The reader asks this before it reads a file.
    isIgnored() {
      if (isReading && suspensions === 0 && dice.chance(0.03))
        dice.pick(writers).advance(dice.between(1, 12), true);
      return false;
    },
  });
  let isReading = false;
  onTestFinished(() => reader.close());
  for (const path of writers.flatMap(({ name }) => NAMED.map(one => `${name}/${one}`)))
    await reader.databases.follow(
      path,
      async settings => {
        const one = new WalReader({ ...settings, spillPath: join(folder, 'unsent') });
        void limitWal(one, { whileSuspended });
        return one;
      },
      true,
    );
  const [writer, copy] = [await claim(), new ReadyCopy(join(folder, 'copy'), () => {})];
  let verdict = 'right';
  const gate = await openGate(reader, {
    tidy: () => writer.tidy(),
    get isTidy() {
      return writer.isTidy;
    },
    async write(batch, alongside) {
      isReading = true;
      const hasCommitted = await writer.write(batch, alongside);
      isReading = false;
      if (hasCommitted) reader.batch.committed();
      await copy.catchUp(current);
      if (!writers.every(one => one.follows(copy.root, join(folder, 'scratch'))))
        verdict = 'a batch has a state that the folder never had';
      return hasCommitted;
    },
  });
  while (verdict === 'right' && writers.some(({ done }) => done < STEPS)) {
    if (dice.chance(floods))
      for (let i = 0; i <= (systemQueueSize() ?? 0); i++) fs.utimesSync(noise[i % 2]!, 1, 1);
    for (const one of writers) one.advance(dice.between(0, 15), true);
    const answered = writers.map(({ done }) => done);
    if (dice.chance(0.5)) for (const one of writers) one.advance(dice.between(5, 40), false);
    await gate.pass();
    if (verdict === 'right' && !writers.every((one, i) => one.hasReached(answered[i]!)))
      verdict = 'an answer has overtaken its change';
  }
  if (verdict !== 'right') return verdict;
  await gate.pass();
  expect(describeFolder(copy.root, { hasTimes: true })).toEqual(
    describeFolder(root, { hasTimes: true }),
  );
  await expect.poll(() => writer.isTidy).toBe(true);
  const blocks = [...copy.tree.items.values()].map(({ entry }) =>
    entry.kind === 'file' ? Math.ceil(entry.size / entry.block) : 0,
  );
  // SQLite does not write every free page.
  expect(rows('number > 0')).toBeLessThanOrEqual(blocks.reduce((sum, one) => sum + one));
  return verdict;
}

/** The writers race with the reader, so a single trial can miss a planted bug. */
async function firstFault(trial: Omit<Trial, 'seed'>): Promise<string> {
  for (let tries = 0; tries < TRIES_MAX; tries++) {
    const verdict = await verdictOf({ ...trial, seed: 0 });
    if (verdict !== 'right') return verdict;
  }
  return 'right';
}

describe.runIf(process.platform === 'linux')(
  'the batches of a folder',
  { timeout: 180_000 },
  () => {
    const seeds = Number(process.env['SEEDS'] ?? (IS_PROOF ? 40 : 1));
    test.each([...Array(seeds).keys()])('are states that it has had: seed %i', async seed => {
      expect(await verdictOf({ seed })).toBe('right');
    });

    test('are so too on a system without events', async () => {
      expect(await verdictOf({ seed: 100, queueSize: null, floods: 0 })).toBe('right');
    });

    test('come too late without the wait for the events (rule 22)', async () => {
      using _ = vi.spyOn(FolderReader.prototype, 'settle').mockResolvedValue();
      expect(await firstFault({ floods: 0 })).not.toBe('right');
    });

    test('lack changes unless the events are counted (rule 23)', async () => {
      expect(await firstFault({ queueSize: Infinity, floods: 1 })).not.toBe('right');
    });

    test('are states that it never had after a single reading (rule 25)', async () => {
      const { barrier } = Watcher.prototype;
      // Only the gate waits, so the reader learns of no event during its reading.
      using _settle = vi
        .spyOn(FolderReader.prototype, 'settle')
        .mockImplementation(() => barrier.call(new Watcher(null as never)));
      using _barrier = vi.spyOn(Watcher.prototype, 'barrier').mockResolvedValue();
      expect(await firstFault({ floods: 0 })).toBe('a batch has a state that the folder never had');
    });
  },
);
