// `kontiki replace` with a folder in which the application would find none of its files.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { inFolder } from '../../../support/stored/run-data.ts';
import { Launchers, withDir } from '../launchers.ts';

test.runIf(process.platform === 'linux')(
  "a folder with none of the cluster's files needs --force",
  { timeout: 120_000 },
  async () => {
    await using cluster = await Launchers.create(1, member => ({
      ...withDir(member),
      file: null,
    }));
    await cluster.startAll();
    const active = await cluster.active();
    const run = (code: string) => active.call('eval', inFolder(code));
    await run(`for (const name of ['key', '.gitkeep']) fs.writeFileSync(at(name), 'old')`);
    const parent = join(cluster.folder, 'unpacked');
    fs.mkdirSync(join(parent, 'data'), { recursive: true });
    for (const name of ['data/key', '.gitkeep']) fs.writeFileSync(join(parent, name), 'new');

    expect((await active.admin(['replace', parent])).out).toMatch(
      /Nothing has changed: .* none of the cluster's files.* Give .*unpacked\/data,.*--force/s,
    );
    expect(await run(`return fs.readFileSync(at('key'), 'utf8')`)).toBe('old');
    expect((await active.admin(['replace', parent, '--force'])).code).toBe(0);
    expect(await run(`return fs.readFileSync(at('data/key'), 'utf8')`)).toBe('new');
  },
);
