// Rolling updates, in the plan `migrations`: an operator deploys one release after the other under the run's faults. A
// release adds a command, and a migration that works, one that fails, or none. Some updates are rolled back on the way.

import { KontikiError } from '../../../core/base/errors.ts';
import type { Machine } from '../../../core/engine/driver/machine.ts';
import { membersOf } from '../../../core/engine/raft/quorum.ts';
import type { LogIndex, NodeId } from '../../../core/engine/raft/types.ts';
import type { TypedMachine } from '../../../library/node/machine/typed-machine.ts';
import type { SchemaTable } from '../../../library/node/tables/schema-table.ts';
import type { Member } from '../cluster/member.ts';
import type { Judge } from '../oracles/judge.ts';
import { Prng } from '../time/prng.ts';
import {
  FAILING,
  type MigratingJournal,
  type Release,
  type SchemaObserver,
} from './migrating-journal.ts';
import type { Surroundings } from './workload.ts';

/** The type of command that all releases have. */
export const FIRST_TYPE = 'append';
const FIRST_RELEASE: Release = {
  migrations: ['migration 0'],
  commands: new Map([[FIRST_TYPE, 1]]),
  schemaMin: 1,
};
const STEP_MS = [100, 900] as const;
const ROLLBACK_SHARE = 0.1;
const NEWEST_TYPE_SHARE = 0.2;

/** A member's last start. */
interface Deployed {
  readonly release: number;
  /** The newest release that the member has ever started with. */
  readonly newest: number;
  schema: SchemaTable | null;
}

export class Rollouts {
  readonly #surroundings: Surroundings;
  readonly #judge: Judge;
  readonly #chance: Prng;
  readonly #releases: Release[] = [FIRST_RELEASE];
  /** The release with which nodes start. */
  #target = 0;
  readonly #deployed = new Map<NodeId, Deployed>();
  /** The first replica to get there defines the index and text of each migration, and each command's schema version. */
  readonly #migrations = new Map<number, string>();
  readonly #versions = new Map<LogIndex, number>();

  constructor(surroundings: Surroundings, judge: Judge) {
    this.#surroundings = surroundings;
    this.#judge = judge;
    this.#chance = Prng.stream(surroundings.seed, 'rollouts');
    this.#stepLater();
  }

  /** Returns the release of a member that starts. */
  deploy({ id }: Member): Release {
    const newest = Math.max(this.#target, this.#deployed.get(id)?.newest ?? 0);
    this.#deployed.set(id, { release: this.#target, newest, schema: null });
    return this.#releases[this.#target]!;
  }

  opened({ id }: Member, machine: Machine): void {
    this.#deployed.get(id)!.schema = (machine as TypedMachine<MigratingJournal>).backend!.schema;
  }

  /** The type of a command that this member's program proposes. */
  drawType({ id }: Member, chance: Prng): string {
    const { commands } = this.#releases[this.#deployed.get(id)!.release]!;
    return chance.chance(NEWEST_TYPE_SHARE) ? [...commands.keys()].at(-1)! : FIRST_TYPE;
  }

  observer(member: Member, { commands, schemaMin }: Release): SchemaObserver {
    const { id } = member;
    const judge = this.#judge;
    const agree = <T>(known: Map<number, T>, key: number, value: T, what: string) => {
      if (!known.has(key)) known.set(key, value);
      judge.check('schema', id, known.get(key) === value, () => {
        return `${what} ${key} is ${value} on node ${id}, but ${known.get(key)} on another`;
      });
    };
    return {
      migrated: (index, version, name) => {
        if (!this.#migrations.has(version)) judge.mark('migrated');
        agree(this.#migrations, version, `"${name}" at entry ${index}`, 'migration');
      },
      applies: (index, version, type) => {
        agree(this.#versions, index, version, 'the schema version at entry');
        // An update does not wait for a removed member, which may still replay its own old log.
        const isRemoved = member.isFounder && this.#members()?.includes(member) === false;
        const needed = Math.max(isRemoved ? 0 : schemaMin, commands.get(type)!);
        judge.check('schema', id, version >= needed, () => {
          return `node ${id} applies entry ${index} on schema ${version}, but its ${type} needs ${needed}`;
        });
      },
    };
  }

  /**
   * Restarts a node with the newest release if it has stopped for lack of it, and the update need not have waited for it.
   * That is so after its rollback, or if it may have been no member. Returns false for any other stop.
   */
  recovers(member: Member, error: unknown): boolean {
    const { world, cluster } = this.#surroundings;
    const { incarnation } = member;
    const { release, newest } = this.#deployed.get(member.id)!;
    const isAhead = error instanceof KontikiError && error.code === 'VERSION_AHEAD';
    const isMember = member.isFounder && this.#members()?.includes(member) !== false;
    const last = this.#releases.length - 1;
    if (!isAhead || release === last || (newest === release && isMember)) return false;
    this.#judge.mark('stoppedByMigration');
    this.#target = last;
    member.state = 'starting';
    world.after(0, 'fault', null, () => {
      if (member.incarnation !== incarnation) return;
      cluster.kill(member, null);
      cluster.start(member);
    });
    return true;
  }

  /** Whether the cluster has finished the update, if all members are among these nodes and run its release. */
  hasFinished(nodes: ReadonlySet<NodeId>): boolean {
    const members = this.#members() ?? [];
    const isDue = members.every(member => nodes.has(member.id) && this.#runsTarget(member));
    return !isDue || members.every(member => this.#hasMigrated(member));
  }

  #stepLater(): void {
    const { world, plan } = this.#surroundings;
    world.after(1000 * this.#chance.between(...STEP_MS), 'fault', null, () => {
      if (world.nowMs >= plan.durationMs) return;
      this.#step();
      this.#stepLater();
    });
  }

  #step(): void {
    const { cluster } = this.#surroundings;
    const members = this.#members();
    if (members === null) return;
    const outdated = cluster.running().filter(member => !this.#runsTarget(member));
    if (outdated.length === 0) {
      const all = new Set([...members.filter(({ isUsable }) => isUsable), ...cluster.running()]);
      const hasMigrated = (member: Member) =>
        !members.includes(member) || this.#hasMigrated(member);
      if ([...all].every(member => this.#runsTarget(member) && hasMigrated(member)))
        this.#advance();
      return;
    }
    const isUnderWay = this.#target === this.#releases.length - 1 && this.#target > 0;
    const mayRollBack = isUnderWay && outdated.some(member => members.includes(member));
    if (mayRollBack && this.#chance.chance(ROLLBACK_SHARE)) {
      this.#judge.mark('updateRolledBack');
      this.#target -= 1;
      return;
    }
    const member = this.#chance.pick(outdated);
    cluster.kill(member, null);
    cluster.start(member);
  }

  /** Begins the next update, or repeats the one that was rolled back. */
  #advance(): void {
    this.#target += 1;
    if (this.#target < this.#releases.length) return;
    const { migrations, commands } = this.#releases.findLast(release => !isFailing(release))!;
    const kind = this.#chance.pick(['migration', 'migration', FAILING, null]);
    const next = kind === null ? migrations : [...migrations, `${kind} ${this.#target}`];
    this.#releases.push({
      migrations: next,
      commands: new Map(commands).set(`${FIRST_TYPE} ${this.#target}`, next.length),
      schemaMin: migrations.length,
    });
  }

  /** The members as the leader knows them; null without a leader. */
  #members(): Member[] | null {
    const { cluster } = this.#surroundings;
    const config = cluster.leader()?.driver?.report().raft.config;
    return config === undefined ? null : [...membersOf(config)].map(id => cluster.member(id)!);
  }

  #runsTarget({ id, isRunning }: Member): boolean {
    return isRunning && this.#deployed.get(id)!.release === this.#target;
  }

  /** Whether the member has its release's schema and has compacted its log, or has seen its migration fail. */
  #hasMigrated({ id, driver }: Member): boolean {
    const { schema, release } = this.#deployed.get(id)!;
    const { snapshotIndex } = driver!.report().raft;
    if (snapshotIndex < (schema!.applied.migratedAt ?? 0)) return false;
    if (!isFailing(this.#releases[release]!)) return !schema!.isBehindProgram;
    return schema!.ownFailure !== undefined;
  }
}

function isFailing({ migrations }: Release): boolean {
  return migrations.at(-1)!.startsWith(FAILING);
}
