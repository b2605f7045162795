// Announces the version of this node's state machine, and checks that all members support a command's version.

import { KontikiError } from '../../../core/base/errors.ts';
import { IGNORING_SINK } from '../../../core/engine/driver/driver-types.ts';
import type { NodeId } from '../../../core/engine/raft/types.ts';
import { NO_NODE } from '../../../core/engine/raft/types.ts';
import type { NodeReplica } from '../../../core/replica/replica.ts';
import { internalCommandData } from '../formats/envelope.ts';
import type { NodeTables } from '../tables/node-tables.ts';
import type { VersionProblemsHost } from './version-problems.ts';
import { VersionProblems } from './version-problems.ts';

interface VersionParts extends Omit<VersionProblemsHost, 'versions'> {
  readonly id: NodeId;
}

export class VersionAnnouncer {
  readonly problems: VersionProblems;
  readonly #parts: VersionParts;
  #host: { readonly tables: NodeTables; readonly replica: NodeReplica } | null = null;

  constructor(parts: VersionParts) {
    this.#parts = parts;
    this.problems = new VersionProblems({ ...parts, versions: () => this.all() });
  }

  /** Called once the driver has started. */
  begin(tables: NodeTables, replica: NodeReplica): void {
    this.#host = { tables, replica };
  }

  stop(): void {
    this.#host = null;
  }

  /** True while an instance is in no cluster. */
  get lacksVersions(): boolean {
    return this.all() === null;
  }

  /** Throws VERSION_AHEAD if a member does not support this command version, because it would stop at the command. */
  checkVersion(version: number): void {
    if (version === 1 || this.#host === null) return;
    const versions = this.all();
    if (versions === null)
      throw aheadError(
        version,
        'this instance is not in a cluster now. Use a session, which waits for one.',
      );
    const behind = [...versions].filter(([, known]) => known < version).map(([id]) => id);
    if (behind.length === 0) return;
    throw aheadError(
      version,
      `node ${behind.join(', ')} has not announced that version. Try again after the upgrade.`,
    );
  }

  /** Proposes the version unless the log has it. That of an instance is part of its membership. */
  announce(): void {
    if (this.#host?.replica.kind !== 'disk') return;
    const { id: node, version } = this.#parts;
    const { driver } = this.#host.replica;
    if (driver.leader !== NO_NODE && this.#host.tables.versionAt(node) !== version)
      driver.propose(internalCommandData({ kind: 'version', node, version }), IGNORING_SINK);
  }

  /** The version of each member; null if they are unknown. */
  all(): ReadonlyMap<NodeId, number> | null {
    if (this.#host === null) return null;
    const { tables, replica } = this.#host;
    if (replica.kind !== 'disk') return replica.versions();
    const { voters, outgoing, learners } = replica.driver.report().raft.config;
    return new Map([...voters, ...outgoing, ...learners].map(id => [id, tables.versionAt(id)]));
  }
}

function aheadError(version: number, why: string): KontikiError {
  const text = `the command needs version ${version} of the state machine on all members, and ${why}`;
  return new KontikiError('VERSION_AHEAD', 'not-applied', text);
}
