// Maps V8's block coverage of a bundle to the lines of its sources.

import type { Profiler } from 'node:inspector';
import type { SourceMap } from 'node:module';

/** By line number: whether the line has run. Types, comments and lone brackets are left out. */
export type Lines = Map<number, boolean>;

/** Returns the lines of each source. A line has run if its first token has. */
export function linesBySource(
  code: string,
  map: SourceMap,
  functions: readonly Profiler.FunctionCoverage[],
): Map<string, Lines> {
  const hasRun = executedCharacters(code.length, functions);
  const sources = new Map<string, Lines>();
  let end = 0;
  for (const [line, text] of code.split('\n').entries()) {
    const start = end;
    end += text.length + 1;
    const column = text.search(/[^\s()[\]{},;]/);
    if (column < 0 || /^\s*(\/\/|\/?\*( |\*|\/|$)(?!@))/.test(text)) continue;
    const entry = map.findEntry(line, column);
    if (!('originalSource' in entry) || entry.generatedLine !== line) continue;
    const lines: Lines = sources.get(entry.originalSource) ?? new Map();
    const number = entry.originalLine + 1;
    lines.set(number, lines.get(number) === true || hasRun[start + column] === 1);
    sources.set(entry.originalSource, lines);
  }
  return sources;
}

/** Ranges are nested, and the innermost one counts. */
function executedCharacters(
  length: number,
  functions: readonly Profiler.FunctionCoverage[],
): Uint8Array {
  const hasRun = new Uint8Array(length);
  const ranges = functions.flatMap(({ ranges }) => ranges);
  ranges.sort((a, b) => a.startOffset - b.startOffset || b.endOffset - a.endOffset);
  for (const { count, startOffset, endOffset } of ranges)
    hasRun.fill(count > 0 ? 1 : 0, startOffset, endOffset);
  return hasRun;
}

/** For example `7 12-15`. */
export function uncoveredRanges(lines: Lines): string {
  const ranges: number[][] = [[]];
  for (const [line, hasRun] of [...lines].sort(([a], [b]) => a - b)) {
    if (hasRun) ranges.push([]);
    else ranges.at(-1)!.push(line);
  }
  return ranges
    .flatMap(range => (range.length > 1 ? `${range[0]}-${range.at(-1)}` : range.map(String)))
    .join(' ');
}
