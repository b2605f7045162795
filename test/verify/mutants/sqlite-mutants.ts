// Planted bugs in the engine of SQLite. The model test must find each one that names no other test.

import type { DirectedMutant } from './directed-mutants.ts';
import type { Scene } from './mutant.ts';

const MODEL: Scene = ['test/library/sqlite/model.long.test.ts', 'three nodes'];
const BULK = 'test/library/sqlite/bulk.long.test.ts';
const IMPORT = 'test/library/sqlite/import-export.waiting.test.ts';

function planted(
  name: string,
  trap: string,
  [file, find, replace = '']: readonly [string, string, string?],
  scene = MODEL,
): DirectedMutant {
  return { name, trap, edits: [{ file: `src/library/${file}.ts`, find, replace }], scene };
}

export const SQLITE_MUTANTS: readonly DirectedMutant[] = [
  planted('abort-keeps-its-draft', 'the next transaction sees the rows of an aborted one', [
    'node/transactions/batch',
    'transaction.draft?.rollBack();\n    this.#close(error);',
    'this.#close(error);',
  ]),
  planted('reload-without-a-flush', 'ANALYZE damages a full-text index', [
    'sqlite/engine/loaded-schema',
    'this.#host.flushVirtualTables();',
  ]),
  planted('rollback-keeps-statistics', 'a node plans with statistics that only its draft had', [
    'sqlite/engine/loaded-schema',
    'if (this.#hasNewStatistics) this.#reload();',
  ]),
  planted('rollback-keeps-the-schema', 'a change of the schema stays in memory after a reload', [
    'sqlite/engine/loaded-schema',
    'this.#hasNewStatistics = true;',
  ]),
  planted('new-index-without-statistics', 'a running node plans unlike a restarted one', [
    'sqlite/engine/loaded-schema',
    'if (!this.#host.hasStatistics()) return;',
    'return;',
  ]),
  planted('reader-keeps-statistics', 'reads plan with the statistics of their first run', [
    'sqlite/storage/file-storage',
    'this.#reader.resetSchema();',
  ]),
  planted('read-misses-applied-rows', 'a read during a draft lacks the batches below it', [
    'sqlite/machine/write-connection',
    "this.draft.over === 'committed' && ",
  ]),
  planted('draft-forgets-its-batch', 'a draft is built again without the earlier transactions', [
    'sqlite/machine/drafts',
    'of earlier)',
    'of [])',
  ]),
  planted('failed-statement-not-recorded', 'the rows that OR FAIL keeps are lost', [
    'sqlite/machine/drafts',
    '!isBindingError(error)',
    'false',
  ]),
  planted('second-binding-accepted', 'a statement runs on its node, and fails on the others', [
    'sqlite/engine/connection',
    '!cached.hasFailedToBind',
    'true',
  ]),
  planted('missed-cascade-accepted', 'a switch of foreign keys undoes a cascade', [
    'sqlite/machine/key-actions',
    ' || hasNewOrphan()',
  ]),
  planted(
    'right-migration-refused',
    'a migration that may have missed an action is refused, whatever its result',
    ['sqlite/machine/reference-run', 'checksumOf(connection, table) !== checksum', 'true'],
    ['test/compat/released/migrations.long.test.ts', 'still has it'],
  ),
  planted('forgotten-violation-accepted', 'the end of a deferral hides a row without a parent', [
    'sqlite/engine/deferred-keys',
    'this.hasForgotten = true',
    '{}',
  ]),
  planted(
    'nested-rollback-takes-statements',
    'a branch of Promise.all() writes after the rollback',
    ['sqlite/drivers/nesting', 'this.#hasFailed = true;'],
  ),
  planted('unawaited-error-ignored', 'the other statements of its transaction are committed', [
    'sqlite/drivers/client',
    'await this.#level.calls.check();',
  ]),
  planted(
    'long-draft-is-shared',
    'a read makes a slow statement run again',
    ['sqlite/machine/drafts', "isLong ? 'exclusive' : "],
    [BULK, 'runs twice'],
  ),
  planted(
    'dump-splits-a-character',
    'each piece of a dump is decoded alone',
    ['sqlite/import-export/import-database', ', { stream: piece !== undefined }'],
    [IMPORT, 'border of two pieces'],
  ),
  planted(
    'old-log-with-new-plans',
    'a log of 0.7 replays with other results',
    ['sqlite/machine/recording', 'recording.format === undefined', 'false'],
    ['test/compat/released/sqlite.long.test.ts', 'replays'],
  ),
];
