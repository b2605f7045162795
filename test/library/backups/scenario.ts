// Seeded histories of a backup location: writes, uploads, backups and retention, with the faults that a test allows.

import { KontikiError } from '../../../src/core/base/errors.ts';
import { withContests } from '../../../src/core/members/contest.ts';
import { type Lineage, type Predecessor, recordOf } from '../../../src/core/members/lineage.ts';
import { type BackupChoice, chooseBackup } from '../../../src/core/members/start/choose-backup.ts';
import { firstIndex } from '../../../src/library/node/backups/first-index.ts';
import { recordForks } from '../../../src/library/node/backups/log/fork-record.ts';
import { transactionCommandOf } from '../../../src/library/node/backups/log/logged-transactions.ts';
import type { OwnHistory } from '../../../src/library/node/backups/log/own-history.ts';
import { planReplay } from '../../../src/library/node/backups/log/replay-plan.ts';
import { withRestorePoints } from '../../../src/library/node/backups/log/restore-points.ts';
import { parseTarget, type Target } from '../../../src/library/node/backups/log/target.ts';
import { Pruner } from '../../../src/library/node/backups/pruner.ts';
import { Dice } from '../../support/dice.ts';
import { History, KEEP_MS, Location, REPLAYABLE, type Write } from './location.ts';

/**
 * `outage`: a new chain begins after a gap. `restore`: all disks are lost, and empty members restore. `copy`: they do so
 * while the cluster runs on. `neighbour`: a cluster with another token shares the location.
 */
export type Fault =
  'lost' | 'damaged' | 'clock' | 'outage' | 'neighbour' | 'fork' | 'restore' | 'copy';

export type Result =
  | { readonly writes: Write[]; readonly index: number; readonly warnings: string[] }
  | { readonly writes: null; readonly refusal: string };

export const KEEP = 2;
const YEAR_MS = 365 * 86_400_000;
const VOTERS = [{ id: 1, name: 'a', address: 'a:1' }];
export const TOKEN = 1;

export class Scenario {
  readonly location = new Location();
  readonly dice: Dice;
  readonly histories: History[] = [];
  running: History[] = [];
  readonly #faults: readonly Fault[];

  constructor(seed: number, faults: readonly Fault[]) {
    this.dice = new Dice(seed);
    this.#faults = faults;
    this.#start(TOKEN, [], []);
    if (faults.includes('neighbour')) this.#start(TOKEN + 1, [], []);
  }

  /** The histories of the service whose members restore. */
  get own(): History[] {
    return this.histories.filter(({ lineage }) => lineage.token === TOKEN);
  }

  async play(steps: number): Promise<this> {
    const { dice, location } = this;
    for (let step = 0; step < steps; step++) {
      const history = dice.pick(this.running);
      location.clock.skip(dice.pick([1000, 600_000]));
      history.append(dice.pick([0, 1, 1, 2]));
      if (dice.chance(0.1)) history.elect();
      if (dice.chance(0.5)) await history.upload(dice.pick([0, 0, 0, 2]));
      if (dice.chance(0.15)) history.backUp();
      if (this.#faults.length > 0 && dice.chance(0.2))
        await this.#inject(dice.pick(this.#faults), history);
    }
    for (const history of this.running) await history.upload();
    return this;
  }

  /** As a restore or an export does it, with a list of writes for a database. */
  async restore(target: Target): Promise<Result> {
    const { log: stored, clock, contents } = this.location;
    const warnings: string[] = [];
    try {
      const log = (level: string, text: string) => void (level === 'warn' && warnings.push(text));
      const { backup, segments, index } = await planReplay(target, {
        stored,
        clock,
        replayable: REPLAYABLE,
        log,
      });
      const writes = [...contents.get(backup.id)!];
      let applied = backup.position;
      for await (const { entries } of stored.read(backup.log!.chain, segments)) {
        for (const entry of entries.filter(one => one.index > applied && one.index <= index)) {
          writes.push(...((transactionCommandOf(entry)?.writes ?? []) as Write[]));
          applied += 1;
        }
      }
      if (applied !== index) throw new Error(`the plan for ${index} has entries up to ${applied}`);
      return { writes, index, warnings };
    } catch (error) {
      if (!(error instanceof KontikiError)) throw error;
      return { writes: null, refusal: error.text };
    }
  }

  /** The decision of empty members, and what they get. */
  async startEmpty(restoreFrom?: string): Promise<{ choice: BackupChoice; result: Result }> {
    const { location } = this;
    const backups = await withRestorePoints(location.backups, location.log, restoreFrom);
    const choice = chooseBackup(
      { backups, records: location.records },
      { token: TOKEN, members: VOTERS, restoreFrom },
    );
    if (choice.kind !== 'chosen')
      return {
        choice,
        result: { writes: null, refusal: choice.kind === 'none' ? 'none' : choice.why },
      };
    const target = parseTarget(choice.id);
    if (target !== null) return { choice, result: await this.restore(target) };
    const index = choice.predecessors[0]!.position!;
    return {
      choice,
      result: { writes: [...location.contents.get(choice.id)!], index, warnings: [] },
    };
  }

  /** Empty members restore. Returns null if they wait. */
  async replace(restoreFrom?: string): Promise<History | null> {
    const { choice, result } = await this.startEmpty(restoreFrom);
    if (choice.kind !== 'chosen' || result.writes === null) return null;
    const history = this.#start(TOKEN, choice.predecessors, result.writes);
    const record = { ...history.lineage, isAutomatic: restoreFrom === undefined };
    await this.location.log.writeRecord(recordOf(record, this.location.records));
    return history;
  }

  /** A timed backup, and the retention that follows it. */
  async backUpAndPrune(history: History): Promise<void> {
    const { location } = this;
    history.backUp();
    const own = { cluster: history.cluster, history: history.history, lackedBackups: () => [] };
    const host = {
      clock: location.clock,
      own: () => own as unknown as OwnHistory,
      lineage: () => history.lineage,
      uploader: () => ({ doubt() {} }),
      failed(text: string) {
        throw new Error(text);
      },
    };
    const settings = { store: location.store, keep: KEEP };
    const pruner = new Pruner(
      host,
      settings,
      time => time + KEEP_MS / KEEP,
      new AbortController().signal,
    );
    const expired = (await pruner.isHeld(location.backups))
      ? []
      : await pruner.expired(location.backups);
    location.backups = location.backups.filter(({ id }) => !expired.includes(id));
    pruner.pruneLog();
    await location.clock.settle();
  }

  #start(token: number, predecessors: readonly Predecessor[], writes: readonly Write[]): History {
    const { location } = this;
    const index =
      predecessors.length === 0
        ? 1
        : firstIndex({ token: predecessors[0]!.position!, time: 0 }, location.clock.now());
    const lineage: Lineage = {
      version: 1,
      token,
      cluster: location.newId(),
      index,
      voters: VOTERS,
      predecessors,
      isRehearsal: false,
    };
    const history = new History(location, lineage, writes);
    history.beginChain();
    this.histories.push(history);
    this.running.push(history);
    return history;
  }

  async #inject(fault: Fault, history: History): Promise<void> {
    const { dice, location } = this;
    const path = dice.pick([...location.files.keys()]) as string | undefined;
    if (fault === 'clock')
      location.clockErrorMs = location.clockErrorMs === 0 ? dice.pick([-YEAR_MS, YEAR_MS]) : 0;
    else if (fault === 'outage') history.beginChain();
    else if (fault === 'fork') await this.#fork(history);
    else if (fault === 'damaged' && path)
      location.files.set(path, location.files.get(path)!.subarray(0, -1));
    else if (fault === 'lost' && path) {
      location.files.delete(path);
      for (const { stored } of this.histories) stored.delete(path);
    } else if ((fault === 'restore' || fault === 'copy') && history.lineage.token === TOKEN) {
      const successor = await this.replace();
      if (successor === null) return;
      if (fault === 'restore')
        this.running = this.running.filter(one => one === successor || one.lineage.token !== TOKEN);
      else if (dice.chance(0.5)) {
        const record =
          location.records.find(({ cluster }) => cluster === history.cluster) ?? history.lineage;
        await location.log.writeRecord(withContests(record, [successor.cluster]));
      }
    }
  }

  async #fork(original: History): Promise<void> {
    const { dice, location } = this;
    if (this.histories.some(({ history }) => history !== undefined)) return;
    await original.upload();
    const clone = original.clone();
    clone.append(1);
    original.append(1);
    await original.upload();
    if (dice.chance(0.5)) await clone.upload();
    clone.history = location.newId();
    clone.beginChain();
    await recordForks(location.log, clone.lineage, clone.history, location.clock.now());
    this.histories.push(clone);
    this.running.push(clone);
  }
}
