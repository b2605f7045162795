// The durable journal with a schema, as one release of a service has it. Its migrations are names, and change only its
// schema version.

import { KontikiError } from '../../../core/base/errors.ts';
import type { LogIndex, NodeId } from '../../../core/engine/raft/types.ts';
import { HAS_SCHEMA, type MachineSchema } from '../../../library/node/interfaces/machine-schema.ts';
import type { ApplyContext } from '../../../library/node/interfaces/state-machine.ts';
import { DurableJournal, type JournalDisk } from './durable-journal.ts';
import type { JournalCommand, JournalObserver, Position } from './journal.ts';

/** The prefix of a migration that fails. */
export const FAILING = 'failing';

export interface Release {
  readonly migrations: readonly string[];
  /** The types of its commands, each with the schema version that it needs. */
  readonly commands: ReadonlyMap<string, number>;
  /** Its commands no longer handle a schema before this version. */
  readonly schemaMin: number;
}

export interface SchemaObserver {
  /** Called for each migration with the version that it makes. */
  migrated(index: LogIndex, version: number, migration: string): void;
  /** Called before a command of this type is applied. */
  applies(index: LogIndex, version: number, type: string): void;
}

export class MigratingJournal extends DurableJournal {
  readonly [HAS_SCHEMA]: MachineSchema;
  readonly #release: Release;
  readonly #watch: SchemaObserver;

  constructor(
    node: NodeId,
    watch: JournalObserver & SchemaObserver,
    disk: JournalDisk,
    release: Release,
  ) {
    super(node, watch, disk);
    this.#release = release;
    this.#watch = watch;
    this[HAS_SCHEMA] = {
      migrations: release.migrations,
      commands: [...release.commands.keys()],
      migrate: (migrations, { index }) => {
        if (migrations.some(name => name.startsWith(FAILING))) throw new Error('a migration fails');
        for (const name of migrations) watch.migrated(index, ++this.schemaVersion, name);
      },
      needsMigration: () => false,
    };
  }

  override apply(command: JournalCommand, context: ApplyContext): Position {
    if (!this.#release.commands.has(command.type!))
      throw new KontikiError('VERSION_AHEAD', 'unknown', `this release lacks ${command.type}.`);
    this.#watch.applies(context.index, this.schemaVersion, command.type!);
    return super.apply(command, context);
  }
}
