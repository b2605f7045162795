// The programs on the pages about backups of embedded nodes.

import { expect, test } from 'vitest';
import { Sandbox } from '../programs/sandbox.ts';
import { samplesOf } from './pages.ts';

const [program] = samplesOf('docs/operate/backup.md', 'js');
const [ownStore] = samplesOf('docs/reference/backups.md', 'js');

const IN_ANY_CONTAINER = { NODE_ENV: 'development', KONTIKI_ONE_MACHINE: 'true' };

/** Answers the three statements of the sample. */
const DATABASE = `
  const rows = [];
  const db = {
    async query(sql, [_, bytes] = []) {
      if (sql.startsWith('INSERT')) rows.unshift({ bytes });
      return { rows };
    },
  };`;

test.each([
  ['a directory', program!.text],
  [
    'a table',
    program!.text
      .replace(/const store = .*/, () => DATABASE + ownStore!.text)
      .replace('await node.backup()', '$&, { keep: 1, signal: new AbortController().signal }'),
  ],
])(
  'a node is restored from %s',
  async (_, text) => {
    await using sandbox = new Sandbox();
    sandbox.write('main.js', text);
    expect(await sandbox.start('main.js', [], IN_ANY_CONTAINER).ended()).toBe(program!.prints);
  },
  60_000,
);
