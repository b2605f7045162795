// The demo's keys `p` and `l`, as docs/guide/learn.md describes them.

import { expect, onTestFinished, test } from 'vitest';
import { hasTerminal, inTerminal, pressAtLeader, pressCtrlC } from '../compat/programs/terminal.ts';
import { until } from '../support/process-wait.ts';
import type { RunningProgram } from '../support/running-program.ts';
import { freeBasePort, runHere, succeeds } from './program.ts';

const WAIT_MS = 60_000;

interface Row {
  readonly index: string;
  /** Each server's cell, by the server's name. */
  readonly terms: Readonly<Record<string, string>>;
  readonly command: string;
}

/** Presses `l`, and returns the lines of the table with its titles and legend. */
async function pressL(demo: RunningProgram): Promise<string[]> {
  const from = demo.output.length;
  demo.type('l');
  const table = await until(
    'the logs are printed',
    () => /^ {2}INDEX.*?own checks\./ms.exec(demo.output.slice(from))?.[0],
  );
  return table.split('\r\n');
}

function rowsOf([titles, ...lines]: string[]): Row[] {
  const starts = [...titles!.matchAll(/ [a-e]/g)].map(({ index }) => index);
  const end = titles!.indexOf('COMMAND');
  return lines
    .filter(line => /^ +\d/.test(line))
    .map(line => ({
      index: line.slice(0, starts[0]).trim(),
      terms: Object.fromEntries(
        starts.map((start, i) => ['abcde'[i], line.slice(start, starts[i + 1] ?? end).trim()]),
      ),
      command: line.slice(end),
    }));
}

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

    const [, entry, index, term] = /minority" as (entry (\d+) of term (\d+))/.exec(demo.output)!;
    const majority = [...'abcde'].filter(name => name !== old && name !== follower);
    const diverged = await until(
      'the majority has committed another entry',
      async () => {
        const table = await pressL(demo);
        const [lost, winner] = rowsOf(table).filter(row => row.index === index);
        const isCommitted = majority.every(name => Number(winner?.terms[name]) > Number(term));
        return isCommitted ? { table, lost: lost! } : null;
      },
      WAIT_MS,
    );
    expect(diverged.table.filter(line => line.length > 80)).toEqual([]);
    expect(diverged.lost.command).toBe('put demo/side minority');
    expect(diverged.lost.terms[old!], 'uncommitted on the old leader').toBe(`(${term})`);
    for (const name of majority) expect(diverged.lost.terms[name], `absent on ${name}`).toBe('');

    await until(
      'the status says that the minority is cut off',
      async () => {
        const { stdout } = await runHere(['status', '-o', 'table', '--endpoints', `${all}`]);
        return stdout.includes('cut off from the majority');
      },
      WAIT_MS,
    );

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
    await demo.says(`${old} replaced ${entry} with the entry of term`);
    const repaired = await until(
      'all logs are equal and committed',
      async () => {
        const rows = rowsOf(await pressL(demo));
        const isEqual = rows.every(({ terms }) => new Set(Object.values(terms)).size === 1);
        return isEqual && rows.every(({ terms }) => /^\d+$/.test(terms['a']!)) ? rows : null;
      },
      WAIT_MS,
    );
    const commands = repaired.map(({ command }) => command);
    expect(commands).toContain('put k kept');
    expect(commands).not.toContain('put demo/side minority');
    const get = async (key: string) =>
      (await runHere(['get', key, '--endpoints', `${minority}`])).stdout;
    expect(await get('k')).toBe('k\nkept\n');
    expect(await get('demo/side')).not.toContain('minority');
  },
);
