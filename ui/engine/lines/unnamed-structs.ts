// Entries as Go's `%v` prints them: `{1 101}`, without the names of their fields. The term is the column whose
// numbers never fall and never exceed the highest term of the cluster.

/** From both ends, because a command between them may have spaces. */
const COLUMNS = [0, 1, -1, -2];

export function isUnnamed(word: string): boolean {
  return /^\{(?!\w+:| \w+: )/.test(word);
}

export class UnnamedStructs {
  /** Those that can still be the term, by all logs so far. */
  #columns = COLUMNS;

  /** As `term:command`. Null when no column, or more than one, can be the term. */
  named(words: readonly string[], termMax: number): string[] | null {
    const all = words.map(word => word.slice(1, -1).trim().split(/ +/));
    const columns = this.#columns.filter(at => all.every(row => /^-?\d+$/.test(row.at(at) ?? '')));
    const rows = all[0]!.every(value => /^(0|-1|<nil>)$/.test(value)) ? all.slice(1) : all;
    const fitting = columns.filter(at => areTerms(rows, at, termMax));
    if (fitting.length > 0) this.#columns = fitting;
    const terms = onlyReading(rows, fitting);
    return terms && rows.map((row, i) => `${terms[i]}:${commandOf(row, terms[i]!, i + 1)}`);
  }
}

function areTerms(rows: readonly string[][], at: number, termMax: number): boolean {
  const terms = rows.map(row => Number(row.at(at)));
  return terms.every((term, i) => term >= (terms[i - 1] ?? 1) && term <= termMax);
}

function onlyReading(rows: readonly string[][], columns: readonly number[]): string[] | null {
  const readings = new Set(columns.map(at => rows.map(row => row.at(at)).join()));
  // An entry of three fields has its index among them.
  if (readings.size > 1 && rows[0]!.length > 2) readings.delete(rows.map((_, i) => i + 1).join());
  return readings.size === 1 ? [...readings][0]!.split(',') : null;
}

/** By value and not by column: the same entry must read the same before and after the column is certain. */
function commandOf(row: readonly string[], term: string, index: number): string {
  const rest = row.toSpliced(row.indexOf(term), 1);
  const at = rest.length > 1 ? rest.indexOf(String(index)) : -1;
  return rest.filter((_, i) => i !== at).join(' ');
}
