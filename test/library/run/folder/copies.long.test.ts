// The rules for copies, on a real file system: what enters a successor's folder, and what a launcher keeps beside it.

import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { basename, join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { describe, expect, test } from 'vitest';
import { walk } from '../../../../src/library/run/copy/disk.ts';
import { DEPTH_MAX } from '../../../../src/library/run/folder/surveyor.ts';
import { locate } from '../../../../src/library/run-format/folder-entries.ts';
import { IS_PROOF } from '../../../support/proof.ts';
import { FailingCalls } from './failing-calls.ts';
import { type Machine, machines, save } from './machines.ts';

const namesIn = (root: string) => [...walk(root, () => false).map(([path]) => path)];
const textAt = (root: string, name: string) => fs.readFileSync(join(root, name), 'utf8');

async function serving(size: number) {
  const world = await machines(size);
  const [one, two] = world.all as [Machine, Machine];
  save(one.path, { page: 'old', 'jobs/1': 'one', 'cache/page': 'old' });
  for (const machine of world.all.toReversed()) await machine.restart();
  return { ...world, one, two, gate: await one.serve() };
}

function changeTimes(root: string): void {
  execFileSync('chown', ['-R', `${process.getuid!()}`, root]);
}

describe.runIf(process.platform === 'linux')("a launcher's copies", { timeout: 120_000 }, () => {
  test('rule exact-folder: ignored files return only while no other node has served, and the newest set is kept', async () => {
    await using world = await serving(2);
    const { one, two } = world;
    await one.restart();
    await one.serve();
    expect(textAt(one.path, 'cache/page')).toBe('old');
    for (const name of ['first', 'second']) {
      save(one.path, { [`cache/${name}`]: name });
      await one.endEpoch();
      await two.serve();
      await two.endEpoch();
      await one.serve();
      expect(namesIn(one.path)).toEqual(['cache', 'jobs', 'jobs/1', 'page']);
    }
    expect(namesIn(join(one.own, 'stale-ignored'))).toEqual(['cache', 'cache/second']);
  });

  test('rule exact-folder: a replacement ends the ignored files, and an adoption does not', async () => {
    await using world = await serving(1);
    const { one } = world;
    await one.endEpoch();
    await one.keeper.leave(true);
    save(one.path, { page: 'edited' });
    await (await one.restart()).serve();
    expect(textAt(one.path, 'cache/page')).toBe('old');
    await one.endEpoch();
    const source = join(world.node.folder, 'import');
    save(source, { page: 'imported' });
    one.keeper.replacement = { source, resolve() {}, reject() {} };
    await one.serve();
    expect(namesIn(one.path)).toEqual(['page']);
  });

  test('rule exact-folder: the ignored files of a start that has failed do not return', async () => {
    await using world = await serving(1);
    const { one } = world;
    await one.endEpoch();
    await one.start();
    save(one.path, { page: 'migrated', 'cache/page': 'migrated' });
    await (await one.restart()).serve();
    expect([textAt(one.path, 'page'), fs.readdirSync(join(one.path, 'cache'))]).toEqual([
      'old',
      [],
    ]);
  });

  test('rule rebuilt-copy: an idle standby builds its copy again if that was removed', async () => {
    await using world = await serving(2);
    for (const name of ['ready', 'ready/jobs']) {
      await world.two.check();
      await pause(20);
      fs.rmSync(join(world.two.own, name), { recursive: true });
      await world.two.check();
      expect(textAt(world.two.own, 'ready/jobs/1')).toBe('one');
    }
  });

  test("rule exact-folder: a start script's folder enters once, and the application can delete it", async () => {
    await using world = await serving(2);
    const { one, two } = world;
    await one.endEpoch();
    fs.mkdirSync(join(two.path, 'uploads'), { recursive: true });
    const gate = await two.serve();
    fs.rmdirSync(join(two.path, 'uploads'));
    await gate.pass();
    await two.endEpoch();
    await two.serve();
    expect(namesIn(two.path)).not.toContain('uploads');
  });

  test('rule exact-folder: the placeholder of 0.13, which has no record, is no folder of the user', async () => {
    await using world = await serving(2);
    const { one, two } = world;
    await one.endEpoch();
    fs.mkdirSync(join(two.path, 'deleted'), { recursive: true });
    for (const name of ['deleted', '']) fs.chmodSync(join(two.path, name), 0o555);
    await two.serve();
    expect(namesIn(two.path)).not.toContain('deleted');
  });

  // These bytes are a stored format.
  test("rule exact-folder: the record of 0.14 names a placeholder whatever its mode, and the time of an epoch's beginning", async () => {
    await using world = await serving(2);
    const { one, two } = world;
    await one.endEpoch();
    fs.mkdirSync(join(two.path, 'deleted'), { recursive: true });
    const record = '{"format":1,"cluster":1,"isFolder":true,"placeholder":["","deleted"]}';
    save(two.own, { 'record.json': record });
    await (await two.restart()).start();
    expect(namesIn(two.path)).not.toContain('deleted');
    expect(textAt(two.own, 'record.json').replace(/\d{13}/, 'TIME')).toBe(
      '{"format":1,"cluster":1,"isFolder":true,"isOwn":true,"since":TIME}',
    );
    expect(textAt(two.own, 'batch')).toBe('0000000000000002s');
  });

  test('rule rebuilt-copy: a copy that fails is built again, and only the last such copy is kept', async () => {
    await using world = await serving(2);
    const { one, two, gate } = world;
    for (const text of ['first', 'second']) {
      await two.check();
      save(one.path, { page: text });
      await gate.pass();
      using _ = new FailingCalls(join(two.own, 'ready/page'), { call: 1, kind: 'error' });
      await two.check();
    }
    expect(textAt(two.own, 'ready/page')).toBe('second');
    const kept = two.ownNames(/^unusable/).map(name => textAt(two.own, `${name}/page`));
    expect(kept).toEqual(['first']);
  });

  test('rule rebuilt-copy: a copy and an export hold paths of any length, up to the deepest that is replicated', async () => {
    await using world = await serving(2);
    const { one, two, gate } = world;
    const nest = (name: string, from: number, to: number) => {
      for (let depth = from; depth <= to; depth++)
        fs.mkdirSync(locate(one.path, Array(depth).fill(name).join('/')));
      return Array(to).fill(name).join('/');
    };
    const long = `${nest('\xe9'.repeat(250), 1, 40)}/file`;
    fs.writeFileSync(locate(one.path, long), 'long');
    fs.linkSync(locate(one.path, long), locate(one.path, `${long}2`));
    fs.symlinkSync('file', locate(one.path, `${long}3`));
    // The system takes seconds for so many folders.
    if (IS_PROOF) nest('a', 1, DEPTH_MAX);
    await gate.pass();
    const names = namesIn(one.path).filter(name => name !== 'cache/page');
    expect(namesIn(await two.folder.keep(world.node.current()))).toEqual(names);
    if (IS_PROOF) {
      nest('a', DEPTH_MAX + 1, DEPTH_MAX + 1);
      await expect(gate.pass()).rejects.toThrow(`more than ${DEPTH_MAX} folders`);
    }
    await one.endEpoch();
    for (const machine of [two, one]) {
      await machine.serve();
      expect(namesIn(machine.path)).toEqual(names);
      expect(fs.readFileSync(locate(machine.path, `${long}3`), 'utf8')).toBe('long');
      await machine.endEpoch();
    }
  });

  test('rule compare-first: a cluster of one keeps its previous data only if the adoption would lose a byte', async () => {
    await using world = await serving(1);
    const { one } = world;
    const copiesAfter = async (change: () => void) => {
      await one.endEpoch();
      await one.keeper.leave(true);
      change();
      await (await one.restart()).serve();
      return one.ownNames(/^(replaced|found)/).length;
    };
    expect(await copiesAfter(() => changeTimes(one.path))).toBe(0);
    expect(await copiesAfter(() => save(one.path, { added: 'new' }))).toBe(0);
    expect(await copiesAfter(() => save(one.path, { page: 'new' }))).toBe(1);
    expect(await copiesAfter(() => fs.rmSync(join(one.path, 'added')))).toBe(2);
  });

  const OLD = new Date('2020-01-01');
  test.each<[string, string[], (root: string) => void]>([
    ["the cluster's bytes", [], root => save(root, { page: 'newer' })],
    ['only other times', ['found-crash'], () => {}],
    ['an edited file', ['found', 'found'], root => save(root, { page: 'mine' })],
    [
      'a file that was moved in',
      ['found', 'found'],
      root => fs.renameSync(`${root}-saved`, join(root, 'page')),
    ],
    [
      'a file that was restored with its time',
      ['found', 'found'],
      root => [save(root, { 'jobs/1': 'two' }), fs.utimesSync(join(root, 'jobs/1'), OLD, OLD)],
    ],
  ])('rule compare-first: two crashes with %s leave %j', async (_, copies, change) => {
    await using world = await serving(2);
    const { one, two } = world;
    for (let gate = world.gate, crashes = 0; crashes < 2; crashes++) {
      await pause(20);
      save(one.path, { page: 'new' });
      fs.writeFileSync(`${one.path}-saved`, 'saved');
      await gate.pass();
      await one.close();
      one.age();
      const next = await two.serve();
      save(two.path, { page: 'newer' });
      await next.pass();
      await two.endEpoch();
      changeTimes(one.path);
      change(one.path);
      gate = await (await one.restart()).serve();
      expect(textAt(one.path, 'page')).toBe('newer');
    }
    const names = one.folder.foundFiles().map(path => basename(path).replace(/-\d.*/, ''));
    expect(names).toEqual(copies);
  });

  test.each([1, 2])(
    'rule last-batch: with %i members, no kill deletes the last writes',
    async size => {
      await using world = await serving(size);
      const { one } = world;
      await one.endEpoch();
      await pause(20);
      save(one.path, { page: 'saved' });
      one.folder.markAhead();
      one.age();
      changeTimes(one.path);
      await (await one.restart()).serve();
      expect(one.ownNames(/^found-\d/).map(name => textAt(one.own, `${name}/page`))).toEqual([
        'saved',
      ]);
    },
  );

  test('rule last-batch: a cluster of one adopts the last writes, without a copy', async () => {
    await using world = await serving(1);
    const { one } = world;
    await one.endEpoch();
    save(one.path, { page: 'saved' });
    one.folder.markAhead();
    expect(await one.keeper.keepUnreplicated()).toBeNull();
    await (await one.restart()).serve();
    expect(['page', 'cache/page'].map(name => textAt(one.path, name))).toEqual(['saved', 'old']);
    expect(one.ownNames(/^(found|replaced)/)).toEqual([]);
  });
});
