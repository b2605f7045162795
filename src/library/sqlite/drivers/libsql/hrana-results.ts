// Writes the responses of Hrana as JSON, in pieces. Rows are encoded one at a time, because an object for each value of a
// large result would take several times the memory of its text.

import type { SqlValue } from '../../database.ts';

const PIECE_CHARS = 64 * 1024;

/** The rows of a result, within a value for pipelineJson() or cursorJson(). */
export class Rows {
  readonly all: readonly (readonly SqlValue[])[];

  constructor(all: Rows['all']) {
    this.all = all;
  }
}

export function pipelineJson(response: object): Buffer[] {
  const out = new Pieces();
  write(response, out);
  return out.end();
}

/** Encodes a cursor's response as JSON, with a line for each entry, and for each of its rows. */
export function cursorJson(entries: readonly object[]): Buffer[] {
  const out = new Pieces();
  for (const entry of entries) {
    if (!(entry instanceof Rows)) out.add(`${JSON.stringify(entry)}\n`);
    else for (const row of entry.all) out.add(`{"type":"row","row":${rowJson(row)}}\n`);
  }
  return out.end();
}

class Pieces {
  readonly #full: Buffer[] = [];
  #text = '';

  add(text: string): void {
    this.#text += text;
    if (this.#text.length < PIECE_CHARS) return;
    this.#full.push(Buffer.from(this.#text));
    this.#text = '';
  }

  end(): Buffer[] {
    return [...this.#full, Buffer.from(this.#text)];
  }
}

function write(value: unknown, out: Pieces): void {
  if (value instanceof Rows) return writeList('[]', value.all, out, row => out.add(rowJson(row)));
  if (Array.isArray(value)) return writeList('[]', value, out, item => write(item, out));
  if (typeof value !== 'object' || value === null) return out.add(JSON.stringify(value));
  const fields = Object.entries(value).filter(([, field]) => field !== undefined);
  writeList('{}', fields, out, ([name, field]) => {
    out.add(`${JSON.stringify(name)}:`);
    write(field, out);
  });
}

function writeList<T>(
  brackets: '[]' | '{}',
  items: readonly T[],
  out: Pieces,
  writeItem: (item: T) => void,
): void {
  out.add(brackets[0]!);
  for (let i = 0; i < items.length; i++) {
    if (i > 0) out.add(',');
    writeItem(items[i]!);
  }
  out.add(brackets[1]!);
}

function rowJson(row: readonly SqlValue[]): string {
  return `[${row.map(valueJson).join()}]`;
}

function valueJson(value: SqlValue): string {
  if (value === null) return '{"type":"null"}';
  if (typeof value === 'string') return `{"type":"text","value":${JSON.stringify(value)}}`;
  if (typeof value === 'bigint') return `{"type":"integer","value":"${value}"}`;
  // libSQL's Go client reads a padded value as NULL.
  if (typeof value !== 'number')
    return `{"type":"blob","base64":"${Buffer.from(value).toString('base64').replaceAll('=', '')}"}`;
  // JSON has no infinity, but parsers round to it.
  return `{"type":"float","value":${Number.isFinite(value) ? value : `${Math.sign(value)}e999`}}`;
}
