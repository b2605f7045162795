// Measured figures are recorded in bench/README.md only. This copies the main ones into the summary and the READMEs.

import { readFileSync } from 'node:fs';

const SOURCE = 'bench/README.md';

/** The README's rows, which the page on performance has too: their label, that in Chinese, and that in the source. */
const HEADLINES = [
  ['a page of ten queries, idle replicas', '十次查询的页面，副本空闲', 'page, idle'],
  ['a page of ten queries, replicas 40 % busy', '十次查询的页面，副本 40 % 繁忙', 'page, busy'],
  ['one insert, idle replicas', '单条插入，副本空闲', 'insert, idle'],
  [
    'a page over HTTP under `kontiki run`',
    '`kontiki run` 下的 HTTP 页面',
    'a page of ten queries, µs',
  ],
  ['puts a second, 1,000 clients', '每秒写入次数，1,000 个客户端', 'puts a second, 1,000 clients'],
  [
    "pause after the leader's process crashes",
    '领导者进程崩溃后的停顿',
    'SIGKILL of the leader to the next write, ms',
  ],
] as const;

const headlinesIn = (language: 0 | 1): Record<string, string> =>
  Object.fromEntries(HEADLINES.map(row => [row[language], row[2]]));

/** For each page, the labels of its rows, and of the rows of the source that they copy. */
const COPIES: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  'README.md': headlinesIn(0),
  'README.zh-CN.md': headlinesIn(1),
  'docs/reference/performance.md': {
    ...headlinesIn(0),
    'a transaction of four statements, idle replicas': 'transaction, idle',
    "Drizzle's transactions a second, on three nodes": 'transactions, 64 callers on three nodes',
    '[named commands](../guide/sqlite-commands.md) a second, at the leader': '64 callers',
    'operations a second in a workload like that of Kubernetes':
      'Kubernetes mix, operations a second',
    'puts a second, 1 client': 'puts a second, 1 client',
    'a page of 500 keys at a past revision':
      '1,000,000 keys: a page of 500 at a past revision, median ms',
    'commands a second, from 1,024 sessions': '1,024 sessions with 1 in flight each',
    'locks a second through `joinCluster()` with PostgreSQL': '`joined`: locks a second',
    'locks a second on nodes with disks': 'leader: locks a second, 256 names',
    'median delay of 1,000 jobs that are due together':
      '1,000 due together, first time: median lateness, ms',
    'jobs stored a second with PostgreSQL, 64 callers': '64 callers: jobs a second',
    'transactions a second that `await` something for 2 ms':
      'transactions with an `await` of 2 ms, 64 callers',
    "Drizzle's transactions a second, 1 caller on each node": 'transactions, 1 caller on each node',
    "puts a second of 1 client, in a server's first five seconds":
      'puts a second, 1 client, first five seconds',
    "memory of the server's leader": 'resident memory of the leader after that, MB',
    'a new member catches up with a million keys':
      '1,000,000 keys: a new member catches up, seconds',
    'map writes a second, 1,024 in flight': 'map writes a second, 1,024 in flight',
    'one lock and its release, through `joinCluster()`': '`joined`: lock and release, ms',
    'processor time of an idle service with jobs, as a share of a core': 'at rest, % of a core',
    "SQLite: the leader's process crashes": 'SQLite: the leader crashes',
    'SQLite: the leader freezes in a transaction': 'the leader freezes in a transaction',
    'pages a second, 64 clients': 'a page of ten queries, 64 clients, a second',
    'an insert of one client': 'an insert, µs',
    'inserts a second, 64 clients': 'an insert, 64 clients, a second',
    '20 MB': '20 MB: from SIGKILL to the next answer',
    '2 GB': '2 GB: from SIGKILL to the next answer',
    'transactions that only run SQL': 'transactions, 64 callers on three replicas',
    'reads of one row, one after another': 'point reads, 64 callers on three replicas',
    'idle replicas': 'all requests, idle',
    '40 % busy': 'all requests, busy',
    '60 % busy, with `withRequest()`': '60 % busy: all requests',
    'idle replicas, with `leaseReads: true`': '`leaseReads: true`: all requests, idle',
    '40 % busy, with `leaseReads: true`': '`leaseReads: true`: all requests, busy',
  },
};

/** A number, a range or "median / worst" at the start of a cell. A unit may follow. */
const FIGURE = /^\d[\d.,]*(?: (?:to|\/) \d[\d.,]*)?/;

/** The whole text of each page, by its file. */
export function pagesWithFigures(): [file: string, text: string][] {
  const source = readFileSync(SOURCE, 'utf8');
  return Object.entries(COPIES).map(([file, copies]) => {
    let text = readFileSync(file, 'utf8');
    for (const [label, original] of Object.entries(copies)) {
      const row = rowOf(text, label, file);
      text = text.replace(row, withFigures(row, rowOf(source, original, SOURCE)));
    }
    return [file, text];
  });
}

/** A copy has its figures in the same columns as the original, and may leave out the last ones. */
function withFigures(copy: string, original: string): string {
  const originals = original.split(' | ');
  const cells = copy.split(' | ').map((cell, column) => {
    if (!FIGURE.test(cell)) return cell;
    const figure = FIGURE.exec(originals[column] ?? '');
    if (figure === null) throw new Error(`column ${column + 1} has no figure in: ${original}`);
    return cell.replace(FIGURE, figure[0]);
  });
  return cells.join(' | ');
}

function rowOf(text: string, label: string, file: string): string {
  const rows = text.split('\n').filter(line => line.startsWith(`| ${label} |`));
  if (rows.length !== 1)
    throw new Error(`${rows.length} rows of ${file} have the label "${label}"`);
  return rows[0]!;
}
