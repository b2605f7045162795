// Planted bugs of durable state machines: the node's records, their images, what counts as durable, and migrations.

import { posix } from 'node:path';
import type { Mutant } from './mutant.ts';

function planted(name: string, trap: string, file: string, find: string, replace: string): Mutant {
  const edits = [{ file: posix.join('src/library/node/durable', file), find, replace }];
  return { name, trap, stack: 'node', plan: 'durable', edits };
}

function inMigrations(...parts: Parameters<typeof planted>): Mutant {
  return { ...planted(...parts), plan: 'migrations' };
}

export const DURABLE_MUTANTS: readonly Mutant[] = [
  planted(
    'durable-keys-not-recorded',
    'idempotency keys reach the disk only with an image',
    'durable-machine.ts',
    '    this.#tables.keys.observer = this.#changes;\n',
    '',
  ),
  planted(
    'durable-sessions-not-recorded',
    "a session's replies reach the disk only with an image",
    '../machine/typed-machine.ts',
    'this.backend.setName(name, encode());',
    'this.tables.names.encoded.set(name, encode());',
  ),
  planted(
    'durable-locks-not-recorded',
    'lock commands are missing from the records',
    'durable-machine.ts',
    'if (traitsOf(note).isRecorded)',
    "if (traitsOf(note).isRecorded && note.kind !== 'lock')",
  ),
  planted(
    'durable-without-flush',
    'the log is compacted before the machine has flushed',
    'durable-machine.ts',
    'await this.#disk.flush().catch(error => Promise.reject(diskError(error)));',
    '',
  ),
  planted(
    'flush-covers-later-batches',
    'batches that were committed during a flush count as durable',
    'durable-machine.ts',
    'if (applied.index > this.#durable.index) this.#durable = applied;',
    'this.#durable = this.applied;',
  ),
  planted(
    'durable-changes-deleted-first',
    'old changes are deleted before the image that replaces them is stored',
    'records.ts',
    '[...imageRecords(index, image), ...obsolete.map(deletion)]',
    '[...obsolete.map(deletion), ...imageRecords(index, image)]',
  ),
  planted(
    'durable-old-changes-replayed',
    'changes that the image includes are applied again',
    'records.ts',
    '.filter(([index]) => index > imageIndex)',
    '',
  ),
  inMigrations(
    'migration-waits-for-nobody',
    'the leader proposes a migration that another member lacks',
    '../versions/migrator.ts',
    'this.#schema.nextStep(this.#members()) : null;\n    const text',
    'this.#schema.nextStep([]) : null;\n    const text',
  ),
  inMigrations(
    'migration-applied-twice',
    'a migration that two leaders have proposed runs twice',
    '../tables/schema-table.ts',
    'if (from !== before.migrations.length) return ANNOUNCEMENT_REPLY;',
    '',
  ),
  inMigrations(
    'schema-not-recorded',
    'the applied schema reaches the disk only with an image',
    'durable-machine.ts',
    'this.setName(name, value);',
    'tables.names.encoded.set(name, value);',
  ),
  inMigrations(
    'no-compaction-after-migration',
    'a migration makes no compaction due',
    'durable-machine.ts',
    'return this.schema?.applied.migratedAt ?? 0;',
    'return 0;',
  ),
  {
    name: 'log-before-migration-trails',
    trap: 'the trailing entries reach before a migration, and a new member replays them',
    stack: 'node',
    scene: ['test/library/sqlite/migrations.waiting.test.ts', 'new member gets a copy'],
    edits: [
      {
        file: 'src/core/engine/raft/compaction.ts',
        find: 'Math.min(obsoleteIndex, index),',
        replace: '',
      },
    ],
  },
];
