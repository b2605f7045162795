// Formats the simulator's coverage. All paths are relative to src/.

import { type Lines, uncoveredRanges } from './lines.ts';

export function coverageReport(
  simulated: ReadonlyMap<string, Lines>,
  others: readonly string[],
): string {
  const gaps = [...simulated]
    .map(([file, lines]) => [file, uncoveredRanges(lines)])
    .filter(([, ranges]) => ranges !== '');
  return [
    'Lines that no seed has reached:',
    ...gaps.map(([file, ranges]) => `  ${file}: ${ranges}`),
    '\nFiles that are never simulated, and not counted below:',
    ...others.map(file => `  ${file}`),
    '\nLines reached, by folder:',
    ...[...new Set([...simulated.keys()].flatMap(foldersOf))]
      .sort()
      .map(folder => row(folder, simulated)),
  ].join('\n');
}

/** The module, and its subfolder if the file is in one. */
function foldersOf(file: string): string[] {
  const folders = file.split('/').slice(0, -1);
  return [2, 3].map(depth => folders.slice(0, depth).join('/'));
}

function row(folder: string, simulated: ReadonlyMap<string, Lines>): string {
  const lines = [...simulated].flatMap(([file, own]) =>
    file.startsWith(`${folder}/`) ? [...own.values()] : [],
  );
  const reached = lines.filter(hasRun => hasRun).length;
  const percent = ((100 * reached) / lines.length).toFixed(1);
  return `  ${folder.padEnd(28)}${percent.padStart(6)} %  ${reached} of ${lines.length}`;
}
