// Measured figures are recorded in bench/README.md only. This copies the main ones into the summary and the READMEs.

import { readFileSync } from 'node:fs';

const SOURCE = 'bench/README.md';
const PAGES = ['docs/reference/performance.md', 'README.md', 'README.zh-CN.md'];

/** For a row of the source, the labels of its copies, in the order of PAGES. */
const COPIES: Readonly<Record<string, readonly string[]>> = {
  'all requests, in a scope': ['all requests, idle', 'all requests, idle', '全部请求，副本空闲'],
  'all requests, in a scope, busy': [
    'all requests, replicas 40 %',
    'all requests, replicas 40 %',
    '全部请求，副本繁忙 40 %',
  ],
  'all requests, in a scope, 60 % busy': [
    'all requests, replicas 60 %',
    'all requests, replicas 60 %',
    '全部请求，副本繁忙 60 %',
  ],
  'page, in a scope': ['a page of ten queries', 'a page of ten queries', '十次查询的页面'],
  'insert, in a scope': ['one insert', 'one insert', '单条插入'],
  'transaction, in a scope': ['a transaction of four statements'],
  'page, in a scope, 60 % busy': ['60 % busy: the page'],
  'insert, in a scope, 60 % busy': ['60 % busy: one insert'],
  'transaction, in a scope, 60 % busy': ['60 % busy: a transaction'],
  'all requests, without a scope, busy': [
    'without `withRequest()`',
    'without `withRequest()`',
    '不使用 `withRequest()`',
  ],
  'without `thread`: all requests, in a scope': ['without `thread`: all requests, idle'],
  'without `thread`: all requests, in a scope, 60 % busy': [
    'without `thread`: all requests, 60 %',
    'without `thread`',
    '不使用 `thread`',
  ],
  '2 ms apart: page, in a scope': ['nodes 2 ms apart: the page'],
  '2 ms apart: insert, in a scope': ['nodes 2 ms apart: one insert'],
  '2 ms apart: transaction, in a scope': ['nodes 2 ms apart: a transaction'],
  'transactions, 64 callers on three replicas': ['transactions that only run SQL'],
  'transactions with an `await` of 2 ms, 64 callers': ['transactions that also `await`'],
  'point reads, 64 callers on three replicas': ['reads of one row'],
  'puts a second, 64 clients': [
    'puts a second, 64 clients',
    'server puts, 64 clients',
    '服务器写入，64 个客户端',
  ],
  'puts a second, 1 client': ['puts a second, 1 client'],
  'gets a second, 256 clients': ['gets a second, 256 clients'],
  'resident memory of the leader after that, MB': ['memory of the leader'],
  'objects a second, 64 in flight': ['commands a second, 64', 'commands, 64', '命令，64'],
  'objects a second, 1 in flight': ['commands a second, 1 ', 'commands, 1 ', '命令，1 '],
  '64 callers': ['SQLite transfers a second, 64'],
  'nine reads to one write, 64 callers': ['nine linearizable reads to one transfer'],
  '1 caller': ['SQLite transfers a second, 1 '],
  'leader: locks a second, 256 names': ['locks a second, 256', 'locks, 256', '加锁，256'],
  'leader: lock and release, median ms': ['one lock and release'],
  '`joined`: locks a second': [
    'locks a second through',
    'the same without disks',
    '同上，不带磁盘',
  ],
  '`joined`: lock and release, ms': ['the time of one lock through'],
  '64 callers: jobs a second': ['jobs stored a second with PostgreSQL, 64'],
  '1 caller: jobs a second': ['jobs stored a second with PostgreSQL, 1 '],
  '1,000 due together, first time: median lateness, ms': ['median delay of 1,000 jobs'],
  'through `joinCluster()` with PostgreSQL: first time, median, ms': ['the same through'],
};

interface Figure {
  readonly labels: readonly string[];
  readonly value: string;
  /** Absent if no other system was measured. */
  readonly ratio?: string;
}

/** The whole text of each page, by its file. */
export function pagesWithFigures(): [file: string, text: string][] {
  const source = readFileSync(SOURCE, 'utf8');
  const copies = Object.entries(COPIES).map(([name, labels]): Figure => {
    const [, value, , ratio] = rowOf(source, `${name} |`, SOURCE).split(' | ');
    return { labels, value: value!, ratio: ratio! };
  });
  const figures = [...copies, ...failoverFigures(source)];
  return PAGES.map((file, i) => {
    let text = readFileSync(file, 'utf8');
    for (const { labels, value, ratio } of figures) {
      if (labels[i] === undefined) continue;
      const row = rowOf(text, labels[i], file);
      const cells = row.split(' | ');
      cells[1] = cells[1]!.replace(/^\S+/, value);
      if (ratio !== undefined) cells[2] = ratio;
      text = text.replace(row, cells.join(' | '));
    }
    return [file, text];
  });
}

/** That table has a row for each system, which begins with "median / worst" on three nodes. */
function failoverFigures(source: string): Figure[] {
  const median = (start: string) => rowOf(source, start, SOURCE).split(/ [|/] /)[1]!;
  const toNumber = (text: string) => Number(text.replaceAll(',', ''));
  const server = median("server: from the leader's crash");
  return [
    {
      labels: ['the longest call', 'SQLite, the longest call', 'SQLite，最慢'],
      value: median('SQLite: the leader crashes'),
    },
    {
      labels: ['from killing the leader', 'server, until the next put', '服务器，到下一次'],
      value: server,
      ratio: (toNumber(server) / toNumber(median('etcd 3.'))).toFixed(2),
    },
  ];
}

function rowOf(text: string, start: string, file: string): string {
  const rows = text.split('\n').filter(line => line.startsWith(`| ${start}`));
  if (rows.length !== 1) throw new Error(`${rows.length} rows of ${file} begin with "${start}"`);
  return rows[0]!;
}
