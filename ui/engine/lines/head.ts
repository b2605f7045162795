// The beginning of a log line: its time, and the server that has printed it.

import { type Part, partOf, ROLE, SERVER_WORD } from './parts.ts';

/** A time of day, as Go's log package prints it. A prefix of the logger may stand before it. */
const CLOCK =
  /^(.{0,24}?)(?:\d{4}[-/]\d\d[-/]\d\d[ T])?(\d\d:\d\d:\d\d(?:[.,]\d+)?)(?:Z|[+-]\d\d:\d\d)?\]?/d;
const COUNTER = /^\s*(\d+(?:\.\d+)?)(?:ms)?\s/d;
/** A source file, a topic or level, the name of a function, or a term. */
const LABEL = String.raw`(?:[\w/.-]+\.\w+:\d+:?|[A-Z]{3,}\d?:?(?= +\D)|\[[A-Za-z]{2,}\]:?|[A-Za-z]{2,}:(?= \D)|\[?T(?:erm)? ?\d+\]?)`;
const LEVEL = '(?:DEBUG|INFO|WARNING|ERROR|CRITICAL)';
/** Python's level and logger, as in `INFO:root:` and `- raft - INFO -`. A logger such as `raft.node1` is the server. */
const PYTHON = String.raw`(?:${LEVEL}:|- )(?:\w+\.)*(?=(?:[Nn]ode|[Ss]erver|[nNsS])[-_]?\d+(?::| - ))|${LEVEL}:[\w.-]+:|- (?:[\w.]+ - )?${LEVEL} - `;
const LABELS = new RegExp(String.raw`^\s*(?:${PYTHON})?(?:${LABEL}[\s|-]*){0,4}`);
const SERVERS = [
  new RegExp(
    String.raw`^ *[[{(<]?(?:${SERVER_WORD}|${ROLE})(?: [#[(]?|[#[(=_-]|: ?)S?(\d+)\b`,
    'di',
  ),
  /^ *[[【]?(?:节点|服务器) ?[#[]?(\d+)/d,
  /^ *[[{(<](S?\d+)\b/d,
  /^ *\[([A-Za-z]+\d+|\w)\]/d,
  /^ *(?:([A-Za-z]+\d+)\b|([A-Za-z])(?=[\s:]|$)|(\d\d?):?\s)/d,
];
const NAMED = /(?<![\w.])server=("[^"]*"|[^\s,]+)/di;
const FIELD = /(?<![\w.])(?:me|node|id|server)"?[=:] ?"?S?(\d+)\b/di;
/** Where nothing else names the server of a line with pairs, its first word does, even one like `T1` or `NODE1`. */
const FIRST_WORD =
  /^ *(?:(?:[A-Z]{3,}\d? +)?\[(?!info|debug|warn|error|trace)(\w+)\]|([A-Z]+\d+)[\s:])(?=.*\w=)/di;

export function headOf(line: string): Part[] {
  const time = CLOCK.exec(line) ?? COUNTER.exec(line);
  const rest = blanked(line, time?.[0].length ?? 0);
  const prefix = time?.length === 3 ? serverAtStart(time[1]!) : null;
  const server =
    NAMED.exec(rest) ?? prefix ?? serverAtStart(rest) ?? FIELD.exec(rest) ?? FIRST_WORD.exec(rest);
  return [time && partOf('time', time), server && partOf('server', server)].filter(
    part => part !== null,
  );
}

function serverAtStart(text: string): RegExpExecArray | null {
  const rest = blanked(text, LABELS.exec(text)![0].length);
  return SERVERS.find(form => form.test(rest))?.exec(rest) ?? null;
}

/** Spaces keep the rest of the line at its place. */
function blanked(text: string, length: number): string {
  return ' '.repeat(length) + text.slice(length);
}
