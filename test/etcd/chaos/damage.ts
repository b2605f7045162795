// One case of the damage matrix: members are killed under load, a file of each is damaged, and they are started again
// with --auto-repair. A supervisor restarts them, and an operator does only what their output says.

import { readdirSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { EtcdClient } from '../../../src/etcd/client/client.ts';
import { runHere } from '../../cli/program.ts';
import type { MemberProcess } from '../../support/process-member.ts';
import { pause, until } from '../../support/process-wait.ts';
import { ProcessCluster } from '../../support/processes.ts';
import { KEEP_REVISION, restoreArguments } from '../../support/snapshots.ts';

export const FILES = ['log', 'snapshot', 'database', 'identity'] as const;
export const FAULTS = ['bit flip', 'truncation', 'deletion'] as const;

export interface DamageCase {
  readonly file: (typeof FILES)[number];
  readonly fault: (typeof FAULTS)[number];
  /** Of three. The leader is always among them. */
  readonly members: 1 | 2 | 3;
}

const FLAGS = ['--auto-repair', '--snapshot-count=100', '--snapshot-catchup-entries=20'];
const WRITES = 300;
const HEAL_MS_MAX = 150_000;
const RESTARTS_MAX = 3;
const MARKER = 'stored-value-';
const ADVICE = /kontiki recover/;

/** Resolves to a line that says how the case ended. */
export async function runDamageCase(damage: DamageCase): Promise<string> {
  await using cluster = await ProcessCluster.start({ flags: FLAGS });
  await using load = new Load(cluster);
  return await cluster.explain(async () => {
    await load.reach(WRITES / 2);
    const backup = await saveBackup(cluster);
    await load.reach(WRITES / 2);
    const leader = await cluster.leader();
    const victims = [0, 1, 2].slice(0, damage.members).map(i => cluster.member((leader + i) % 3));
    if (damage.file === 'snapshot') await receiveSnapshots(cluster, victims, load);
    await Promise.all(victims.map(member => member.kill()));
    for (const member of victims) injure(fileOf(member, damage.file), damage.fault);
    for (const member of victims) member.spawn();

    let found = await supervise(cluster, load);
    if (found !== null) {
      expect(missing(load.acknowledged, found), 'lost without a word').toEqual([]);
      return 'healed by itself';
    }
    expect(damage.members, 'a single member must heal by itself').toBeGreaterThan(1);
    await load.stop();
    const report = await recover(cluster);
    if (report === null) await restore(cluster, backup.file);
    found = await supervise(cluster, load);
    expect(found, 'the advice did not help').not.toBeNull();
    const lost = missing(load.acknowledged, found!);
    if (report === null) {
      expect(damage, 'a restore is the last resort').toMatchObject({
        file: 'database',
        members: 3,
      });
      expect(lost.filter(({ revision }) => revision <= backup.revision)).toEqual([]);
    } else checkLoss(report, lost, load);
    return `${report === null ? 'restored' : 'recovered'} as advised, and lost ${lost.length} of ${load.acknowledged.length} writes`;
  });
}

interface Write {
  readonly key: string;
  readonly revision: number;
}

const valueFor = (key: string): string => `${MARKER}${key}-`.repeat(8);

/** Clients that write new keys, and record which revisions the log has reached at which index. */
class Load implements AsyncDisposable {
  readonly acknowledged: Write[] = [];
  readonly positions: { readonly index: number; readonly revision: number }[] = [];
  readonly #client: EtcdClient;
  readonly #writers: Promise<void>[];
  #isStopped = false;

  constructor({ endpoints }: ProcessCluster) {
    this.#client = new EtcdClient({ endpoints, deadlineMs: 2000 });
    this.#writers = [0, 1, 2, 3].map(async writer => {
      for (let i = 0; !this.#isStopped; i++) {
        await this.#write(`k${writer}-${i}`).catch(() => pause(200));
        await pause(10);
      }
    });
  }

  async #write(key: string): Promise<void> {
    const { header } = await this.#client.put(key, valueFor(key));
    this.acknowledged.push({ key, revision: header!.revision });
    if (this.acknowledged.length % 10 !== 0) return;
    const status = await this.#client.status();
    this.positions.push({ index: status.raftIndex, revision: status.header!.revision });
  }

  async reach(more: number): Promise<void> {
    const count = this.acknowledged.length + more;
    await until(`${count} writes`, () => this.acknowledged.length >= count, 90_000);
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#writers);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop();
    await this.#client.close();
  }
}

/** A server has a snapshot file only after it has received the leader's state. */
async function receiveSnapshots(
  cluster: ProcessCluster,
  victims: readonly MemberProcess[],
  load: Load,
): Promise<void> {
  for (const member of victims) {
    await member.terminate();
    rmSync(member.dataDir, { recursive: true });
    // The file is removed when the database next compacts the log.
    member.spawn(['--snapshot-count=1000000']);
    await member.waitForOutput('ready to serve client requests', 60_000);
    await until('it votes again', () => isHealthy(cluster), 60_000);
  }
  await load.reach(WRITES / 10);
}

function fileOf({ dataDir }: MemberProcess, file: DamageCase['file']): string {
  const dir = join(dataDir, 'member');
  const under = (folder: string, pattern: RegExp): string[] =>
    (readdirSync(join(dir, folder), { recursive: true }) as string[])
      .filter(name => pattern.test(name))
      .sort()
      .map(name => join(dir, folder, name));
  const paths = {
    identity: () => [join(dir, 'identity')],
    // The newest segment may be an empty spare.
    log: () => under('log', /\.log$/).filter(path => readFileSync(path).includes(MARKER)),
    snapshot: () => under('snapshots', /\.snap$/),
    database: () => under('db', /data\.mdb$/),
  }[file]();
  expect(paths, `no ${file} file`).not.toEqual([]);
  return paths.at(-1)!;
}

/** Aims at the middle of the stored values, because much of a file is unused. */
function injure(path: string, fault: DamageCase['fault']): void {
  if (fault === 'deletion') return rmSync(path);
  const content = readFileSync(path);
  const values = [
    ...content.toString('latin1').matchAll(new RegExp(`(${MARKER}[-\\w]+?-)\\1{7}`, 'g')),
  ];
  const middle = values[values.length >> 1];
  if (fault === 'truncation') return truncateSync(path, middle?.index ?? statSync(path).size >> 1);
  // The database also has unused copies of its pages, so flip the bit in each copy of the value.
  const copies = values.filter(([text]) => text === middle![0]).map(({ index }) => index);
  for (const at of middle === undefined ? [content.length >> 1] : copies) content[at]! ^= 1;
  writeFileSync(path, content);
}

async function isHealthy({ endpoints }: ProcessCluster): Promise<boolean> {
  const { code, stdout } = await runHere([
    'status',
    '-o',
    'json',
    '--endpoints',
    endpoints.join(','),
  ]);
  return code === 0 && JSON.parse(stdout).voters === endpoints.length;
}

type Keys = ReadonlyMap<string, string>;

/**
 * Restarts members that exit. Resolves to the keys once the cluster is healthy and all members serve the same, or to
 * null once a majority is down or waiting, and the output advises `kontiki recover`.
 */
async function supervise(cluster: ProcessCluster, load: Load): Promise<Keys | null> {
  const restarts = new Map<MemberProcess, number>();
  const hasGivenUp = (member: MemberProcess): boolean =>
    member.output().includes('Automatic repair has changed nothing') ||
    restarts.get(member) === RESTARTS_MAX;
  for (const endAt = performance.now() + HEAL_MS_MAX; performance.now() < endAt; await pause(500)) {
    for (const member of cluster.members.filter(one => !one.isRunning && !hasGivenUp(one))) {
      restarts.set(member, (restarts.get(member) ?? 0) + 1);
      member.spawn();
    }
    const isUp = await isHealthy(cluster);
    const keys = isUp ? await agreedKeys(cluster, load).catch(() => null) : null;
    if (keys !== null) return keys;
    const isAdvised = (member: MemberProcess): boolean =>
      member.isRunning
        ? ADVICE.test(
            member
              .output()
              .match(/waiting to join.*/g)
              ?.at(-1) ?? '',
          )
        : hasGivenUp(member) && ADVICE.test(member.output());
    if (!isUp && cluster.members.filter(isAdvised).length >= 2) return null;
    if (
      cluster.members.some(one =>
        /the leader has lost its state.*kontiki recover/.test(one.output()),
      )
    )
      return null;
  }
  throw new Error('the cluster is not healthy, and no majority advises a recovery');
}

/** Rejects if a member does not serve. Reading every value finds damage that the start has not noticed. */
async function agreedKeys(cluster: ProcessCluster, load: Load): Promise<Keys> {
  await load.stop();
  const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString();
  const [first, ...others] = await Promise.all(
    cluster.endpoints.map(async endpoint => {
      await using client = new EtcdClient({ endpoints: [endpoint], deadlineMs: 5000 });
      await client.put('probe', endpoint);
      return new Map((await client.getAll('k')).map(({ key, value }) => [text(key), text(value)]));
    }),
  );
  for (const keys of others) expect(keys).toEqual(first);
  return first!;
}

function missing(writes: readonly Write[], keys: Keys): Write[] {
  for (const [key, value] of keys) expect(value).toBe(valueFor(key));
  return writes.filter(({ key }) => !keys.has(key));
}

function lastEntryIn(report: string): { index: number; term: number } {
  const [, index = -1, term = -1] =
    /The last entry here is (\d+), of term (\d+)/.exec(report) ?? [];
  return { index: Number(index), term: Number(term) };
}

/** Follows the advice of `kontiki recover`, and resolves to its report, or to null if it advises a restore. */
async function recover(cluster: ProcessCluster): Promise<string | null> {
  await Promise.all(cluster.members.map(member => member.terminate()));
  const run = ({ dataDir }: MemberProcess, ...flags: string[]) =>
    runHere(['recover', '--data-dir', dataDir, ...flags]);
  const reports = [];
  for (const member of cluster.members) {
    const { stdout, stderr } = await run(member);
    expect(stderr, 'a stack trace').not.toMatch(/^\s+at /m);
    reports.push({ member, text: stdout + stderr, ...lastEntryIn(stdout) });
  }
  const { member, text } = reports.sort((a, b) => b.term - a.term || b.index - a.index)[0]!;
  if (reports.every(report => report.text.includes('or restore a backup'))) return null;
  expect(text).toContain('--accept-data-loss');
  const { code, stdout, stderr } = await run(member, '--accept-data-loss');
  expect(code, stderr).toBe(0);
  expect(stdout).toContain('empty the data directories of the other members');
  for (const other of cluster.members)
    if (other !== member) rmSync(other.dataDir, { recursive: true });
  await cluster.restart(cluster.members.indexOf(member));
  for (const other of cluster.members) if (other !== member) other.spawn();
  return stdout;
}

async function saveBackup(cluster: ProcessCluster): Promise<{ file: string; revision: number }> {
  const file = join(cluster.directory, 'backup.db');
  const flags = ['--endpoints', cluster.endpoints.join(','), '--timeout=30s', '-o', 'json'];
  return JSON.parse((await runHere(['snapshot', 'save', file, ...flags])).stdout);
}

async function restore(cluster: ProcessCluster, file: string): Promise<void> {
  for (const [number, { dataDir }] of cluster.members.entries()) {
    rmSync(dataDir, { recursive: true });
    expect((await runHere([...restoreArguments(file, cluster, number), KEEP_REVISION])).code).toBe(
      0,
    );
  }
  for (const member of cluster.members) member.spawn();
}

/** Only the writes after the announced last entry may be lost. */
function checkLoss(report: string, lost: readonly Write[], load: Load): void {
  if (lost.length === 0) return;
  expect(report).toMatch(/(?<!No entry that this member has stored) would be lost/);
  const firstLost = Math.min(...lost.map(({ revision }) => revision));
  const after = load.acknowledged.filter(({ revision }) => revision >= firstLost);
  expect(lost, 'the lost writes are not the newest').toEqual(after);
  const kept = load.positions.filter(({ index }) => index <= lastEntryIn(report).index);
  expect(firstLost).toBeGreaterThan(Math.max(0, ...kept.map(({ revision }) => revision)));
}
