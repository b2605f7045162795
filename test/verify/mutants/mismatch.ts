// The message for a planted bug whose text no longer occurs exactly once in its file.

export function describeMismatch(file: string, source: string, find: string): string {
  const lines = source.split('\n');
  const shown = (index: number) => `\n  ${file}:${index + 1}: ${lines[index]!.trim()}`;
  const pieces = source.split(find);
  const head = `the text of a planted bug occurs ${pieces.length - 1} times in ${file}:\n  ${find.trim()}\n`;
  if (pieces.length === 1) return `${head}nearest line:${shown(nearestLine(lines, find))}`;
  const starts = pieces.slice(1).map((_, i) => pieces.slice(0, i + 1).join(find));
  return `${head}found at:${starts.map(before => shown(before.split('\n').length - 1)).join('')}`;
}

/** The index of the line that shares the most trigrams with the first changed line of the text. */
function nearestLine(lines: readonly string[], find: string): number {
  const wanted = find
    .split('\n')
    .map(line => line.trim())
    .filter(line => line !== '');
  const changed = wanted.find(text => !lines.some(line => line.includes(text))) ?? wanted[0] ?? '';
  const trigrams = Array.from({ length: changed.length }, (_, i) => changed.slice(i, i + 3));
  // Of lines with equally many, the shortest wins.
  const scores = lines.map(
    line => trigrams.filter(trigram => line.includes(trigram)).length - line.length / 1e4,
  );
  return scores.indexOf(Math.max(...scores));
}
