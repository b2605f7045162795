// Seeded changes of a folder, each of which is one system call or one transaction, and a description of the result. As a
// program, it makes as many of them as a file asks for.

import { createHash } from 'node:crypto';
import * as fs from 'node:fs';
import { DatabaseSync } from 'node:sqlite';
import { Dice } from '../../../support/dice.ts';
import { allocate, at, unseenStep } from './unseen-writes.ts';

/** Each name has its settings. Only the first two are given to --file. */
export const DATABASES = {
  'named.db': 'journal_mode = WAL',
  'second.db': 'journal_mode = WAL',
  'wal.db': 'journal_mode = WAL',
  'exclusive.db': 'locking_mode = EXCLUSIVE; PRAGMA journal_mode = WAL',
  'delete.db': 'journal_mode = DELETE',
  'truncate.db': 'journal_mode = TRUNCATE',
  'persist.db': 'journal_mode = PERSIST',
};
export const NAMED = ['named.db', 'second.db'];
/** A write within one page of memory is never seen in part. */
const PAGE = 4096;
/** The last is no UTF-8. */
const NAMES = ['a', 'b', 'c', '\xff d'];

export interface Step {
  readonly database?: string;
  /** It matters most while the launcher reads. */
  readonly isRacing?: boolean;
  run(root: string, open: (name: string) => DatabaseSync): void;
}

/** `databases` and `all` need a process of their own. `all` adds maps and descriptors that last. */
export type StepKinds = 'files' | 'databases' | 'all';

export function stepsOf(seed: number, count: number, kinds: StepKinds): Step[] {
  const dice = new Dice(seed);
  const queued: Step[] = [];
  return Array.from({ length: count }, (): Step => {
    if (queued.length === 0 && dice.chance(0.015)) queued.push(...claimSteps(dice));
    if (queued.length > 0) return queued.shift()!;
    if (kinds === 'all' && dice.chance(0.3)) return { run: tolerant(unseenStep(dice, NAMES)) };
    if (kinds === 'files' || dice.chance(0.8)) return { run: fileStep(dice) };
    const database = dice.pick(Object.keys(DATABASES));
    const bytes = dice.pick([10, 10, 9000, 40_000]);
    const after = dice.pick(['', '', '', 'PRAGMA wal_checkpoint', 'VACUUM']);
    const sql = `UPDATE counter SET value = value + 1, filler = randomblob(${bytes}); ${after}`;
    return { database, run: (_, open) => open(database).exec(sql) };
  });
}

/** Saves a file in a folder, renames the folder, and renames it back, as a program does that locks it that way. */
function claimSteps(dice: Dice): Step[] {
  const name = `project/${dice.between(0, 1e9)}`;
  const calls: ((root: string) => void)[] = [
    root => fs.mkdirSync(at(root, 'project')),
    root => fs.closeSync(fs.openSync(at(root, name), 'wx')),
    root => fs.renameSync(at(root, 'project'), at(root, 'claimed')),
    root => fs.renameSync(at(root, 'claimed'), at(root, 'project')),
  ];
  return calls.map((call, i) => ({ run: tolerant(call), isRacing: i >= 2 }));
}

function fileStep(dice: Dice): (root: string) => void {
  const pathOf = () =>
    Array.from({ length: dice.pick([1, 1, 2, 2, 3]) }, () => dice.pick(NAMES)).join('/');
  const path = pathOf();
  const other = pathOf();
  // The system reports no write through a hard link that is gone before the launcher has seen it, so none is made.
  const link = dice.pick(['link0', 'link1']);
  const share = dice.random();
  const size = dice.pick([0, 5, 20_000, 70_000, 70_000, 700_000]);
  const bytes = Buffer.alloc(dice.between(1, PAGE), dice.between(0, 3));
  const mode = dice.pick([0o700, 0o750, 0o755]);
  const withFile = (root: string, use: (file: number, size: number) => void) => {
    const file = fs.openSync(at(root, path), fs.constants.O_RDWR | fs.constants.O_NOFOLLOW);
    use(file, fs.fstatSync(file).size);
    fs.closeSync(file);
  };
  const write = (file: number, offset: number) =>
    fs.writeSync(file, bytes, 0, Math.min(bytes.length, PAGE - (offset % PAGE)), offset);
  const create = (root: string) => fs.closeSync(fs.openSync(at(root, path), 'wx'));
  const append = (root: string) => withFile(root, write);
  const patch = (root: string) =>
    withFile(root, (file, end) => write(file, Math.floor(share * end)));
  const rename = (root: string) => fs.renameSync(at(root, path), at(root, other));
  const call = dice.pick<(root: string) => void>([
    ...[create, create, create, append, append, append, patch, patch, patch, rename, rename],
    root => withFile(root, file => fs.ftruncateSync(file, size)),
    root => withFile(root, file => fs.ftruncateSync(file, size)),
    root => withFile(root, file => allocate(file, 0, 0, size + 1)),
    root => withFile(root, file => allocate(file, 3, 4 * PAGE, PAGE)),
    root => fs.mkdirSync(at(root, path)),
    root => fs.mkdirSync(at(root, path)),
    root => fs.rmdirSync(at(root, path)),
    root => fs.unlinkSync(at(root, path)),
    root => fs.unlinkSync(at(root, link)),
    root => fs.lstatSync(at(root, path)).isFile() && fs.linkSync(at(root, path), at(root, link)),
    root => fs.symlinkSync(`nowhere/${mode}`, at(root, path)),
    root => fs.chmodSync(at(root, path), mode),
  ]);
  return tolerant(call);
}

function tolerant(call: (root: string) => void): (root: string) => void {
  return root => {
    try {
      call(root);
    } catch (error) {
      // The steps are chosen blindly, and fail alike in each folder.
      if (!(error instanceof Error && 'syscall' in error)) throw error;
    }
  };
}

/** One line for each path but the databases. */
export function describeFolder(root: string, { hasTimes = false } = {}): string[] {
  const firstNames = new Map<number, string>();
  const linesIn = (folder: string): string[] =>
    fs
      .readdirSync(at(root, folder), 'latin1')
      .filter(name => !name.includes('.db'))
      .sort()
      .flatMap(name => {
        const path = folder + name;
        const stat = fs.lstatSync(at(root, path));
        if (stat.isSymbolicLink()) return `${path} -> ${fs.readlinkSync(at(root, path))}`;
        const mode = stat.mode.toString(8);
        if (stat.isDirectory()) return [`${path}/ ${mode}`, ...linesIn(`${path}/`)];
        const hash = createHash('md5')
          .update(fs.readFileSync(at(root, path)))
          .digest('hex');
        const time = hasTimes ? fs.lstatSync(at(root, path), { bigint: true }).mtimeNs / 1000n : '';
        return `${path} ${mode} ${stat.size} ${hash} ${firstNames.getOrInsert(stat.ino, path)} ${time}`;
      });
  return linesIn('');
}

/** The file has the number of steps that are wanted, and of those that are done. */
function obey(root: string, steps: readonly Step[], control: string): void {
  const databases = new Map<string, DatabaseSync>();
  for (const [name, settings] of Object.entries(DATABASES)) {
    const db = new DatabaseSync(`${root}/${name}`, { timeout: 60_000 });
    db.exec(`PRAGMA ${settings}; PRAGMA synchronous = OFF; PRAGMA wal_autocheckpoint = 30;
      CREATE TABLE counter AS SELECT 0 AS value, 0 AS filler`);
    databases.set(name, db);
  }
  const file = fs.openSync(control, 'r+');
  const wanted = new Int32Array(1);
  const sleeper = new Int32Array(new SharedArrayBuffer(4));
  const parent = process.ppid;
  for (let done = 0; process.ppid === parent;) {
    fs.writeSync(file, Int32Array.of(done), 0, 4, 4);
    fs.readSync(file, wanted, 0, 4, 0);
    if (done < Math.min(wanted[0]!, steps.length))
      steps[done++]!.run(root, name => databases.get(name)!);
    else Atomics.wait(sleeper, 0, 0, 1);
  }
}

if (import.meta.main) {
  const [root = '', control = '', seed, count, kinds] = process.argv.slice(2);
  const { uid } = fs.statSync(root);
  if (uid !== process.geteuid!()) process.setuid!(uid);
  obey(root, stepsOf(Number(seed), Number(count), kinds as StepKinds), control);
}
