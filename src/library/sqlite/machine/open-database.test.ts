import { buffer } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { removeDirectory, temporaryDirectory } from '../../../../test/support/process-ports.ts';
import { ADD_SEQUENCE, encodePageCommand } from '../../run-format/page-command.ts';
import { PAGE_TABLES } from '../../run-format/page-tables.ts';
import { OpenDatabase } from './open-database.ts';

const HOST = { explain: () => null, hasDrafts: true, failed() {}, warn() {} };
const READ = 'SELECT CAST(bytes AS TEXT) AS text FROM kontiki_run_pages';
const END = { format: 2, pageSize: 0, pageCount: 0, untidy: 0 };

/** The later texts are patches, which stay in memory. */
function databaseWith(...texts: string[]) {
  const directory = temporaryDirectory();
  const database = new OpenDatabase(directory, HOST);
  onTestFinished(() => database.close().then(() => removeDirectory(directory)));
  database.writes.beginApplying(false);
  for (const text of [...PAGE_TABLES, ADD_SEQUENCE]) database.writes.connection().native.exec(text);
  for (const [i, text] of texts.entries()) {
    const part = { batch: i + 1, pages: [[1, Buffer.from(text)] as const], end: END };
    const stored = () => (i === 0 ? undefined : Buffer.from(texts[i - 1]!));
    const position = { epoch: 0, sequence: i + 1 };
    database.applyPages(encodePageCommand(position, { ...part, isStaged: false }, stored));
    database.endBatch(new Map());
    if (i === 0) database.writes.commit();
  }
  return database;
}

const USES: Record<string, (database: OpenDatabase) => unknown> = {
  read: ({ readOnly }) => readOnly.prepare(READ).get(),
  scan: ({ reads }) => reads.scan(null),
  export: async database => (await buffer(database.exportState())).includes('the last'),
  draft({ writes, storage }) {
    writes.openDraft('shared');
    writes.dropDraft();
    return storage.writer.native.prepare(READ).get();
  },
  async flush(database) {
    await database.flush();
    return database.storage.read(({ native }) => native.prepare(READ).get());
  },
};

test.each(Object.keys(USES))('the patches of kontiki run are stored for a %s', async use => {
  const [held, stored] = [1, 2].map(() => databaseWith('at first', 'a second', 'the last'));
  expect(held!.storage.writer.native.prepare(READ).get()).toEqual({ text: 'at first' });
  expect(stored!.readOnly.prepare(READ).get()).toEqual({ text: 'the last' });
  const expected = await USES[use]!(stored!);
  expect(await USES[use]!(held!)).toEqual(expected);
  expect(await USES[use]!(databaseWith('at first'))).not.toEqual(expected);
});
