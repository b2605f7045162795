// The demo's key `p`, as docs/guide/learn.md describes it.

import { expect, onTestFinished, test } from 'vitest';
import { hasTerminal, inTerminal, pressAtLeader, pressCtrlC } from '../compat/programs/terminal.ts';
import { freeBasePort, runHere, succeeds } from './program.ts';

test.runIf(hasTerminal())(
  "the minority refuses, the majority continues, and the old leader's entry is replaced",
  { timeout: 120_000 },
  async () => {
    const flags = `--nodes 5 --base-port ${await freeBasePort(10)}`;
    const demo = inTerminal(`"${process.execPath}" dist/cli/main.js demo ${flags}`);
    onTestFinished(() => pressCtrlC(demo));
    await demo.says('q quit');
    const all = /KONTIKI_ENDPOINTS=(\S+)/.exec(demo.output)![1]!.split(',');

    await pressAtLeader(demo, 'p');
    const [, old, follower] = /cut off (\w) \(leader\), (\w)/.exec(demo.output)!;
    await demo.says(`${old} could not commit "put demo/side minority"`);
    await demo.says(`${old} refused a read`);
    await demo.says('"put demo/side majority"');

    const minority = [old!, follower!].map(name => all['abcde'.indexOf(name)]);
    const refused = await runHere([
      'put',
      'k',
      'lost',
      '--timeout',
      '1s',
      '--endpoints',
      `${minority}`,
    ]);
    expect(refused.stderr).toContain('NOT applied');
    const minorityFirst = ['--endpoints', `${[...new Set([...minority, ...all])]}`];
    await succeeds(runHere(['put', 'k', 'kept', ...minorityFirst]));

    demo.type('p');
    const [, entry] = /minority" as (entry \d+ of term \d+)/.exec(demo.output)!;
    await demo.says(`${old} replaced ${entry} with the entry of term`);
    const get = async (key: string) =>
      (await runHere(['get', key, '--endpoints', `${minority}`])).stdout;
    expect(await get('k')).toBe('k\nkept\n');
    expect(await get('demo/side')).not.toContain('minority');
  },
);
