import { readFileSync } from 'node:fs';

/** Maps each listed mutant to the class in the heading above it. */
export function readSurvivors(file: URL): Map<string, string> {
  const classes = new Map<string, string>();
  let heading = '';
  for (const line of readFileSync(file, 'utf8').split('\n')) {
    heading = /^\[(\w+)\]/.exec(line)?.[1] ?? heading;
    if (line.startsWith('  ')) classes.set(line.trim(), heading);
  }
  return classes;
}
