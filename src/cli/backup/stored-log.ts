// `kontiki backup log` and `kontiki backup export`.

import { systemClock } from '../../core/base/system-clock.ts';
import { checkExpandedOrFound } from '../../core/base/system-unexpanded.ts';
import { parseTime } from '../../core/base/time-text.ts';
import { DateCheck } from '../../library/node/backups/dates.ts';
import { type Range, rangesIn, statementsIn } from '../../library/node/backups/log/inspect.ts';
import { StoredLog } from '../../library/node/backups/log/stored-log.ts';
import { targetName } from '../../library/node/backups/log/target.ts';
import { NO_LIMIT_MS, TimeLimit } from '../../library/node/backups/time-limit.ts';
import { POINTER_TABLE } from '../../library/run-format/page-tables.ts';
import { exportDatabase } from '../../library/sqlite/import-export/export-database.ts';
import { sqliteReplay } from '../../library/sqlite/machine/sqlite-database.ts';
import type { CliContext, CliProcess } from '../terminal/context.ts';
import { ExitCode } from '../terminal/exit-codes.ts';
import { Progress } from '../terminal/progress.ts';
import { usageError } from '../terminal/report.ts';
import { asLines } from '../terminal/result.ts';
import type { OutputFormat } from '../terminal/session.ts';
import { formatTable, printable } from '../terminal/table.ts';
import { withStore } from './open-store.ts';

const SCHEMA = 'kontiki.backup-log/1';
const MATCHES_MAX = 1000;
const SQL_CHARS_MAX = 200;
const ONLY_PAGES =
  "The backups of `kontiki run` have pages, not the application's statements, so --find can't search them. Export a time with `kontiki backup export`, and query that file.";

export interface LogFlags {
  readonly output?: OutputFormat;
  readonly find?: string;
  readonly since?: string;
}

/** Also the JSON output, like the result of describeRange(). */
interface Match {
  /** The target directly before the statement's transaction. */
  readonly before: string;
  readonly index: number;
  readonly time: string;
  readonly rows: number;
  readonly earlierInEntry: number;
  readonly sql: string;
}

export function exportPoint(
  this: CliContext,
  _flags: object,
  location: string,
  at: string,
  file: string,
): Promise<void> {
  const { stdout, stderr } = this.process;
  const write = (text: string) => void stderr.write(`${text}\n`);
  return withStore(this, location, async (store, signal) => {
    checkExpandedOrFound('FILE', file);
    await exportDatabase({ store, at, signal, logger: { info: write, warn: write } }, file);
    stdout.write(`wrote ${printable(file)}\n`);
    return ExitCode.OK;
  });
}

export function showLog(this: CliContext, flags: LogFlags, location: string): Promise<void> {
  const { stdout, stderr, env } = this.process;
  const { find, output = stdout.isTTY === true ? 'table' : 'plain' } = flags;
  return withStore(this, location, async (store, signal) => {
    const since = flags.since === undefined ? 0 : parseTime(flags.since);
    if (Number.isNaN(since))
      throw usageError('--since must be a time with a zone, such as 2027-01-31T14:00Z.');
    const limit = new TimeLimit(systemClock, NO_LIMIT_MS, signal);
    const progress = new Progress(stderr, env);
    try {
      const stored = new StoredLog(store, limit, {
        clock: systemClock,
        log: (_, text) => void stderr.write(`${printable(text)}\n`),
      });
      let doing = 'listing the segments';
      progress.start(() => doing);
      const ranges = await rangesIn(stored, since, systemClock.wall());
      const onProgress = (text: string) => {
        doing = text;
      };
      const matches =
        find === undefined ? undefined : await search(stored, ranges, { find, since, onProgress });
      progress.end();
      print(this.process, output, ranges, matches);
      stderr.write(forkNotes(ranges));
      return ranges.some(({ problem }) => problem !== null) ? ExitCode.FAILED : ExitCode.OK;
    } finally {
      progress.end();
      limit.end();
    }
  });
}

async function search(
  stored: StoredLog,
  ranges: readonly Range[],
  { find, since, onProgress }: { find: string; since: number; onProgress(text: string): void },
): Promise<Match[]> {
  const wanted = searchable(find);
  const total = ranges.reduce((sum, { segments }) => sum + segments.length, 0);
  const matches: Match[] = [];
  let done = 0;
  for (const range of ranges) {
    const dates = datesAfter(range);
    for await (const statements of statementsIn(range, stored, sqliteReplay().unpack)) {
      if (statements === null) throw usageError(ONLY_PAGES);
      for (const one of statements) {
        if (one.sql.startsWith(`UPDATE ${POINTER_TABLE} `)) throw usageError(ONLY_PAGES);
        // A statement with a wrong date may have run at any later time.
        const isEarlier = dates.add(one.time) && one.time < since;
        if (isEarlier || !searchable(one.sql).includes(wanted)) continue;
        const before = targetName(range.source, one.index - 1, one.earlierInEntry);
        const sql = one.sql.replace(/\s+/g, ' ').trim().slice(0, SQL_CHARS_MAX);
        if (matches.push({ before, ...one, time: isoOf(one.time), sql }) === MATCHES_MAX)
          return matches;
      }
      onProgress(`searched ${++done} of ${total} segments`);
    }
  }
  return matches;
}

/** ORMs quote names, each in its own way. */
function searchable(sql: string): string {
  return sql.toLowerCase().replace(/["`]/g, '').replace(/\s+/g, ' ');
}

function datesAfter({ backup }: Range): DateCheck {
  const dates = new DateCheck(systemClock.wall(), 0);
  dates.add(backup.time);
  return dates;
}

function describeRange(range: Range) {
  const { source, backup, segments, end, problem } = range;
  const dates = datesAfter(range);
  const last = segments.filter(({ time }) => dates.add(time)).at(-1);
  return {
    cluster: String(source),
    from: { index: backup.position, time: isoOf(backup.time) },
    to: { index: end.index, time: isoOf(Math.max(backup.time, last?.time ?? 0)) },
    problem,
  };
}

function print(
  { stdout, stderr }: CliProcess,
  output: OutputFormat,
  found: readonly Range[],
  statements: readonly Match[] | undefined,
): void {
  const ranges = found.map(describeRange);
  const titles = statements
    ? ['BEFORE', 'TIME', 'ROWS', 'SQL']
    : ['CLUSTER', 'FROM', 'TO', 'FIRST INDEX', 'LAST INDEX'];
  const cells =
    statements?.map(({ before, time, rows, sql }) => [
      before,
      time,
      rows < 0 ? 'failed' : String(rows),
      printable(sql),
    ]) ??
    ranges.map(({ cluster, from, to }) => [
      cluster,
      from.time,
      to.time,
      String(from.index),
      String(to.index),
    ]);
  if (output === 'json')
    stdout.write(`${JSON.stringify({ schema: SCHEMA, ranges, statements })}\n`);
  else if (cells.length === 0)
    stderr.write(
      ranges.length === 0 ? 'The location has no backups.\n' : 'No statement matches.\n',
    );
  else
    stdout.write(
      output === 'table' ? formatTable(titles, cells) : asLines(cells.map(row => row.join('\t'))),
    );
  for (const { cluster, to, problem } of ranges)
    if (problem !== null) stderr.write(`✗ after ${cluster}@${to.index}, ${problem}.\n`);
  if (statements?.length === MATCHES_MAX)
    stderr.write(
      `Only the first ${MATCHES_MAX} matches are shown. Use --since, or a longer text.\n`,
    );
}

function forkNotes(ranges: readonly Range[]): string {
  const forked = ranges.filter(({ source, backup }) => source !== backup.cluster);
  const notes = [...new Set(forked.map(({ backup }) => backup.cluster))].map(cluster => {
    const ids = new Set(
      forked.filter(({ backup }) => backup.cluster === cluster).map(({ source }) => source),
    );
    return `The disks of the cluster ${cluster} were cloned or rolled back. These ids name its histories: ${[...ids].join(', ')}.\n`;
  });
  return notes.join('');
}

function isoOf(time: number): string {
  return new Date(time).toISOString();
}
