// The rules for cuts: writers in other processes change a folder and its databases, while the real reader, gate, state and copy
// replicate it. Each batch must be a state that the folder has had, and an answer must follow the steps before it.

import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { setTimeout as pause } from 'node:timers/promises';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { ReadyCopy } from '../../../../src/library/run/copy/ready-copy.ts';
import { Tree } from '../../../../src/library/run/copy/tree.ts';
import { testFileSystem } from '../../../../src/library/run/folder/file-system.ts';
import { FolderReader } from '../../../../src/library/run/folder/folder-reader.ts';
import { NamedDatabases } from '../../../../src/library/run/folder/named-databases.ts';
import { OpenFiles } from '../../../../src/library/run/folder/open-files.ts';
import { Watcher } from '../../../../src/library/run/folder/watcher.ts';
import { limitWal } from '../../../../src/library/run/wal/wal-limits.ts';
import { WalReader } from '../../../../src/library/run/wal/wal-reader.ts';
import { Dice } from '../../../support/dice.ts';
import { testDirectory } from '../../../support/directories.ts';
import { IS_PROOF } from '../../../support/proof.ts';
import { oneNode, openGate } from './one-node.ts';
import { DATABASES, describeFolder, NAMED, type Step, type StepKinds, stepsOf } from './steps.ts';
import { closeAll } from './unseen-writes.ts';

const STEPS = 700;
const OTHER_USER = 65_534;
/** Longer than a file's time needs to settle. */
const REST_MS = 60;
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
  readonly #steps: readonly Step[];
  #wanted = 0;

  constructor(folder: string, seed: number, kinds: StepKinds) {
    this.name = `writer${seed}`;
    const [root, model, control] = [`data/${this.name}`, `model${seed}`, `control${seed}`].map(
      one => join(folder, one),
    ) as [string, string, string];
    for (const path of [root, model]) fs.mkdirSync(path, { recursive: true });
    fs.writeFileSync(control, Int32Array.of(0, -1));
    if (process.geteuid!() === 0 && seed % 2 === 1)
      for (const path of [root, control]) fs.chownSync(path, OTHER_USER, OTHER_USER);
    this.#control = fs.openSync(control, 'r+');
    const args = [
      join(import.meta.dirname, 'steps.ts'),
      root,
      control,
      `${seed}`,
      `${STEPS}`,
      kinds,
    ];
    this.process = spawn(process.execPath, ['--no-warnings', ...args], {
      stdio: ['ignore', 'inherit', 'inherit'],
    });
    const exited = once(this.process, 'exit');
    onTestFinished(async () => {
      this.process.kill('SIGKILL');
      await exited;
      fs.closeSync(this.#control);
    });
    const counters = Object.fromEntries(Object.keys(DATABASES).map(name => [name, 0]));
    const state = () => [...describeFolder(model), Object.values(counters)].join('\n');
    this.#states = [state()];
    this.#steps = stepsOf(seed, STEPS, kinds);
    for (const { database, run } of this.#steps) {
      if (database === undefined) run(model, null as never);
      else counters[database]!++;
      this.#states.push(state());
    }
    closeAll();
  }

  get done(): number {
    const done = new Int32Array(1);
    fs.readSync(this.#control, done, 0, 4, 4);
    return done[0]!;
  }

  get isBeforeRace(): boolean {
    return this.#steps[this.#wanted]?.isRacing === true;
  }

  /**
   * Stops before the next racing step, so that the reader can meet it.
   * @param waits Blocks the event loop until the steps are done, as other work of a launcher could.
   */
  advance(steps: number, waits: boolean): void {
    const next = this.#steps.slice(this.#wanted, this.#wanted + steps);
    const race = next.findIndex((step, i) => i > 0 && step.isRacing);
    this.#wanted += race < 0 ? next.length : race;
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

  /** Many steps change nothing, and a writer that runs ahead can return to an earlier state. Its next step may be in progress. */
  hasReached(step: number): boolean {
    const next = this.#states.indexOf(this.#states[this.replicated]!, step);
    return this.replicated >= step || (next >= 0 && next <= Math.min(this.done + 1, this.#wanted));
  }
}

interface Trial {
  readonly seed: number;
  /** A folder on the file system to use. */
  readonly parent?: string;
  readonly hasEvents?: boolean;
  /** The share of rounds that begin with more events than the system's queue holds. */
  readonly floods?: number;
}

async function verdictOf({ seed, parent, hasEvents = true, floods = 0.04 }: Trial) {
  const dice = new Dice(seed);
  const { folder, claim, current, rows } = await oneNode(parent);
  fs.chmodSync(folder, 0o755);
  const root = join(folder, 'data');
  const writers = [2 * seed, 2 * seed + 1].map(
    one => new Writer(folder, one, hasEvents ? 'all' : 'databases'),
  );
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
    root,
    hasEvents,
    fileSystem: hasEvents ? testFileSystem(folder) : null,
    tree: new Tree(),
    rows: current(),
    appendCheckOf: () => null,
    mayWriteDirectly: () => false,
    log() {},
    onChanged() {},
    onCost() {},
    onUnreported: path => (verdict = `the audit has found a change of ${path}`),
    suspend: until => void whileSuspended(() => until),
    // The reader asks this before it reads a file.
    isIgnored() {
      if (!isReading || suspensions > 0) return false;
      for (const one of writers) if (one.isBeforeRace && dice.chance(0.15)) one.advance(1, true);
      if (dice.chance(0.03)) dice.pick(writers).advance(dice.between(1, 12), true);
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
  const writer = await claim();
  const copy = new ReadyCopy(join(folder, 'copy'), () => {});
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
    if (dice.chance(floods)) overflow(noise);
    // After a rest, the reader trusts the times of the open files, and few steps follow that could hide a store.
    const rests = dice.chance(0.3);
    if (rests) {
      for (const one of writers) one.advance(0, true);
      await gate.pass();
      await pause(REST_MS);
      await gate.pass();
      reader.audit([...reader.batch.tree.items.values()]);
      await gate.pass();
    }
    for (const one of writers) one.advance(dice.between(0, rests ? 4 : 15), true);
    const answered = writers.map(({ done }) => done);
    if (!rests && dice.chance(0.5))
      for (const one of writers) one.advance(dice.between(5, 40), false);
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

function overflow(files: readonly string[]): void {
  const size = Number(fs.readFileSync('/proc/sys/fs/inotify/max_queued_events', 'latin1'));
  for (let i = 0; i <= size; i++) fs.utimesSync(files[i % 2]!, 1, 1);
}

/** Null if this process may not mount one. Call it within a test. */
function mountOverlay(): string | null {
  const folder = testDirectory();
  fs.chmodSync(folder, 0o755);
  for (const name of ['lower', 'upper', 'work', 'merged']) fs.mkdirSync(join(folder, name));
  const options = `lowerdir=${folder}/lower,upperdir=${folder}/upper,workdir=${folder}/work`;
  const merged = join(folder, 'merged');
  if (spawnSync('mount', ['-t', 'overlay', 'overlay', '-o', options, merged]).status !== 0)
    return null;
  onTestFinished(() => void spawnSync('umount', ['--lazy', merged]));
  return merged;
}

/** The writers race with the reader, so a single trial can miss a planted bug. */
async function firstFault(trial: Omit<Trial, 'seed'>): Promise<string> {
  for (let tries = 0; tries < TRIES_MAX; tries++) {
    const verdict = await verdictOf({ ...trial, seed: tries });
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

    const others = [...Array(Math.ceil(seeds / 4)).keys()];
    if (IS_PROOF)
      test.each(others)('are so on tmpfs, which shows no stores: seed %i', async seed => {
        expect(await verdictOf({ seed: 200 + seed, parent: '/dev/shm' })).toBe('right');
      });

    if (IS_PROOF)
      test.for(others)(
        'are so on overlayfs, whose leases miss maps: seed %i',
        async (seed, { skip }) => {
          const parent = mountOverlay() ?? skip();
          expect(await verdictOf({ seed: 300 + seed, parent })).toBe('right');
        },
      );

    if (IS_PROOF)
      test('are so on a system without events, apart from writes through maps', async () => {
        expect(await verdictOf({ seed: 100, hasEvents: false, floods: 0 })).toBe('right');
      });

    test('come too late unless the gate reads the events (rule own-watcher)', async () => {
      const { get } = Object.getOwnPropertyDescriptor(FolderReader.prototype, 'hasChanges')!;
      using _ = vi.spyOn(FolderReader.prototype, 'hasChanges', 'get').mockImplementation(function (
        this: FolderReader,
      ) {
        using _read = vi.spyOn(Watcher.prototype, 'read').mockReturnValue();
        return get!.call(this);
      });
      expect(await firstFault({ floods: 0 })).toBe('an answer has overtaken its change');
    });

    test('lack files unless a renamed folder is listed again (rule own-watcher)', async () => {
      const { takeDirty } = Watcher.prototype;
      using _ = vi.spyOn(Watcher.prototype, 'takeDirty').mockImplementation(function (
        this: Watcher,
      ) {
        const isFolder = (path: string) => this.has(path);
        return takeDirty.call(this).map(([path, why]) => [path, isFolder(path) ? 'changed' : why]);
      });
      expect(await firstFault({ floods: 0 })).not.toBe('right');
    });

    test('lack changes unless an overflow leads to a scan (rule rescan)', async () => {
      const { read } = Watcher.prototype;
      using _ = vi.spyOn(Watcher.prototype, 'read').mockImplementation(function (this: Watcher) {
        const { isBlind } = this;
        read.call(this);
        this.isBlind = isBlind;
      });
      expect(await firstFault({ floods: 1 })).not.toBe('right');
    });

    test('lack stores unless the open files are checked (rule open-files)', async () => {
      using _ = vi.spyOn(OpenFiles.prototype, 'add').mockReturnValue();
      expect(await firstFault({ floods: 0 })).not.toBe('right');
    });

    test('lack stores unless the pages are written back (rule open-files)', async ({ skip }) => {
      if (!testFileSystem(testDirectory())!.showsStores) skip();
      const { protect } = OpenFiles.prototype;
      await using other = await fs.promises.open(import.meta.filename);
      using _ = vi.spyOn(OpenFiles.prototype, 'protect').mockImplementation(function (
        this: OpenFiles,
        _file,
        seen,
      ) {
        return protect.call(this, other.fd, seen);
      });
      expect(await firstFault({ floods: 0 })).not.toBe('right');
    });

    test('are states that it never had after a single reading (rule consistent-cut)', async () => {
      const { read } = Watcher.prototype;
      const { markChanged } = OpenFiles.prototype;
      // The reader learns of no event from the start of its reading on.
      let isReading = false;
      using _read = vi.spyOn(Watcher.prototype, 'read').mockImplementation(function (
        this: Watcher,
      ) {
        if (!isReading) read.call(this);
      });
      using _mark = vi.spyOn(OpenFiles.prototype, 'markChanged').mockImplementation(function (
        this: OpenFiles,
        checks,
      ) {
        isReading = true;
        return markChanged.call(this, checks);
      });
      const { take } = NamedDatabases.prototype;
      using _take = vi.spyOn(NamedDatabases.prototype, 'take').mockImplementation(function (
        this: NamedDatabases,
      ) {
        isReading = false;
        return take.call(this);
      });
      expect(await firstFault({ floods: 0 })).toBe('a batch has a state that the folder never had');
    });
  },
);
