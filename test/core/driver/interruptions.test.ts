// The driver's slow work, with an end of the node or a failure at each of its steps.

import assert from 'node:assert/strict';
import { describe, test } from 'vitest';
import { KontikiError } from '../../../src/core/base/errors.ts';
import type { DriverOptions } from '../../../src/core/engine/driver/driver-types.ts';
import { HalfAppliedError } from '../../../src/core/engine/driver/errors.ts';
import { diskFull, StorageError } from '../../../src/core/engine/storage/log-store.ts';
import { encode } from '../../support/driver-cluster.ts';
import { JournalDisk, JournalMachine } from '../../support/journal-machine.ts';
import { command } from '../../support/scripted-core.ts';
import { scriptedDriver, VOTERS } from '../../support/scripted-driver.ts';

type Rig = Awaited<ReturnType<typeof scriptedDriver>>;

const META = { last: { term: 1, index: 5 }, config: VOTERS, configIndex: 0 };
const IMAGE = encode(JSON.stringify({ applied: META.last, commands: [], names: [] }));
const STEPS =
  /^(createSnapshot|receiveSnapshot|openSnapshot|compact|removeSnapshotsExcept|releaseCompacted|write|finish|abort|read|close|flush|restore|reset)$/;
/** A node that has ended begins none of these. */
const FORBIDDEN = /^(compact|removeSnapshotsExcept|releaseCompacted|read|flush)$/;
const INTERRUPTIONS = {
  end: null,
  'end and failure': new StorageError('IO', 'late'),
  failure: new StorageError('IO', 'EIO'),
  'full disk': diskFull('a file'),
  'no encoding': new KontikiError('INVALID_STATE', 'unknown', 'no encoding.'),
  'other error': new KontikiError('MACHINE_FAILED', 'unknown', 'a bug.'),
};

interface Work {
  readonly name: string;
  readonly isDurable?: boolean;
  readonly limits?: DriverOptions['limits'];
  begin(rig: Rig): Promise<unknown>;
  /** The calls of the store and the machine. */
  readonly steps: string;
}

const forFollower = ({ say }: Rig) =>
  say({ snapshotReads: [{ to: 2, meta: null, offset: 0, afresh: false }] });
const withFile = ({ store }: Rig) => store.disk.files.set(5, { meta: META, bytes: IMAGE });
const FILE = 'createSnapshot write write finish';

const WORKS: readonly Work[] = [
  {
    name: 'a snapshot in a file',
    limits: { snapshotCount: 2 },
    begin: ({ commit }) => commit(2),
    steps: `flush ${FILE} compact removeSnapshotsExcept`,
  },
  {
    name: 'a compaction of a durable machine',
    isDurable: true,
    limits: { snapshotCount: 2 },
    begin: ({ commit }) => commit(2),
    steps: 'flush compact removeSnapshotsExcept',
  },
  {
    name: 'a release of the log',
    isDurable: true,
    begin: async ({ driver }) => void driver.releaseLog(),
    steps: 'flush compact removeSnapshotsExcept releaseCompacted removeSnapshotsExcept',
  },
  {
    name: 'a file for a follower',
    begin: forFollower,
    steps: `${FILE} compact removeSnapshotsExcept openSnapshot read`,
  },
  {
    name: 'a transfer from the leader',
    begin: ({ say }) =>
      say({
        snapshotWrites: [0, 1].map(offset => ({
          from: 2,
          meta: META,
          offset,
          data: encode('a'),
          done: offset === 1,
        })),
      }),
    steps: 'receiveSnapshot write write finish',
  },
  {
    name: 'a restore',
    begin: rig => withFile(rig) && rig.say({ snapshot: META, committed: [command(6, 'next')] }),
    steps: 'openSnapshot restore close',
  },
  {
    name: 'a rebuild',
    begin({ machine, core, commit }) {
      Object.assign(core, {
        entryAt: (index: number) => (index === 1 ? command(1, 'a') : undefined),
      });
      machine.onApply = () => {
        machine.onApply = () => {};
        throw new HalfAppliedError('MACHINE_FAILED', 'not-applied', 'a bug.');
      };
      return commit(2);
    },
    steps: 'reset',
  },
  {
    name: "a wait for the machine's disk",
    isDurable: true,
    begin({ machine, commit }) {
      Object.defineProperty(machine, 'backlogBytes', {
        get: () => (machine.durable.index ? 0 : Infinity),
      });
      return commit(2);
    },
    steps: 'flush',
  },
];

describe.each(WORKS)('$name', ({ isDurable, limits = {}, begin, steps: expected }) => {
  /** Each step takes a millisecond. `during` runs within it, and may throw. */
  async function run(during: (step: number, rig: Rig) => void) {
    const machine = new JournalMachine(isDurable ? new JournalDisk() : null);
    Object.assign(machine, {
      reset: async () => Object.assign(machine, { commands: [], applied: { term: 0, index: 0 } }),
    });
    const heard: string[] = [];
    const events = { restored: () => heard.push('restored'), applied: () => heard.push('applied') };
    const rig = await scriptedDriver({ machine, limits, events });
    await rig.say({ committed: [command(1, 'long'.repeat(300))] });
    Object.assign(rig.store, { releaseCompacted: async () => {} });
    const steps: string[] = [];
    const slowDown = (part: object, isFile = false): object => {
      const methods = part as Record<string, (...args: unknown[]) => Promise<unknown>>;
      for (const name of [
        ...Object.keys(part),
        ...Object.getOwnPropertyNames(Object.getPrototypeOf(part)),
      ]) {
        if (
          !STEPS.test(name) ||
          (name === 'close' && !isFile) ||
          (name === 'flush' && part === rig.store)
        )
          continue;
        const method = methods[name]!.bind(part);
        methods[name] = async (...args) => {
          const step = steps.push(name);
          await new Promise<void>(resolve => rig.clock.after(1, resolve));
          during(step, rig);
          const result = await method(...args);
          return /Snapshot$/.test(name) && result ? slowDown(result, true) : result;
        };
      }
      return part;
    };
    slowDown(rig.store);
    slowDown(machine);
    const progress = () => [rig.core.inputs.length, heard.length, rig.driver.appliedIndex];
    await begin(rig);
    return { ...rig, steps, progress };
  }

  test('takes these steps', async () => {
    const { clock, steps, driver } = await run(() => {});
    await clock.advance(15);
    assert.deepEqual([steps.join(' '), driver.report().error], [expected, null]);
  });

  test.each(Object.entries(INTERRUPTIONS))('is interrupted by: %s', async (kind, error) => {
    const ending = new KontikiError('INTERNAL', 'unknown', 'the end.');
    const isEnd = kind.startsWith('end');
    for (const [i, name] of expected.split(' ').entries()) {
      let atEnd: unknown;
      const rig = await run((step, { driver }) => {
        if (step !== i + 1) return;
        if (isEnd) driver.fail(ending);
        atEnd = rig.progress();
        if (error !== null) throw error;
      });
      await rig.clock.advance(15);
      const later = rig.steps.slice(i + 1);
      const where = `at ${name}, then ${later}`;
      const isOwnFile = expected.includes(FILE) && /createSnapshot|write|finish/.test(name);
      const isReceived = expected.startsWith('receive');
      const hasWriter = !name.endsWith('Snapshot') || error === null;
      const survives =
        kind === 'full disk' ? isOwnFile || isReceived : kind === 'no encoding' && isOwnFile;
      const failure = rig.driver.report().error;
      if (isEnd) assert.deepEqual([failure, rig.progress()], [ending, atEnd], where);
      else assert.equal(failure?.cause ?? failure, survives ? null : error, where);
      assert.equal(
        rig.logged.filter(line => line.includes('The next attempt')).length,
        Number(survives),
        where,
      );
      assert.ok(!later.some(step => FORBIDDEN.test(step)), where);
      if (isOwnFile && (error !== null || name !== 'finish'))
        assert.deepEqual(
          [later, rig.store.disk.files.size],
          [hasWriter ? ['abort'] : [], 0],
          where,
        );
      if (isReceived && name !== 'receiveSnapshot')
        assert.equal(later.includes('abort'), survives, where);
      if (isReceived && isEnd) assert.ok(later.length <= 1, where);
    }
  });
});
