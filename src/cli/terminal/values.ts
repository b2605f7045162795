// Values on a command line, to and from text: durations, whole numbers, sizes, bytes, words.

const UNIT_MS: Readonly<Record<string, number>> = { ms: 1, s: 1000, m: 60_000, h: 3_600_000 };
const DURATION_MAX_HOURS = 24;

/** Parses `500ms`, `2s` or `1m30s` to milliseconds. A bare number means seconds. Throws for anything else. */
export function parseDuration(text: string, hoursMax = DURATION_MAX_HOURS): number {
  const whole = /^\d+(\.\d+)?$/.test(text) ? `${text}s` : text;
  if (!/^(\d+(\.\d+)?(ms|s|m|h))+$/.test(whole)) {
    throw new Error('a duration looks like 500ms, 2s or 1m30s');
  }
  let ms = 0;
  for (const [, amount, , unit] of whole.matchAll(/(\d+(\.\d+)?)(ms|s|m|h)/g)) {
    ms += Number(amount) * UNIT_MS[unit!]!;
  }
  if (ms < 1 || ms > hoursMax * UNIT_MS['h']!) {
    throw new Error(`a duration is between 1ms and ${hoursMax}h`);
  }
  return Math.round(ms);
}

/** Formats a duration like `2 s`, `500 ms` or `1.5 s`. */
export function formatDuration(ms: number): string {
  if (ms < 1000) return `${Math.round(ms)} ms`;
  return `${Number((ms / 1000).toFixed(1))} s`;
}

/** A whole number of 0 or more. */
export function parseCount(text: string): number {
  const value = Number(text);
  if (!/^\d+$/.test(text) || !Number.isSafeInteger(value)) {
    throw new Error('a whole number of 0 or more is expected');
  }
  return value;
}

export function parsePort(text: string): number {
  const port = /^\d+$/.test(text) ? Number(text) : 0;
  if (port < 1 || port > 65_535) throw new Error('a port is a number from 1 to 65535');
  return port;
}

/** Parses the id of a lease or member, which is written in hexadecimal. */
export function parseId(text: string): bigint {
  if (!/^(0x)?[0-9a-f]{1,16}$/i.test(text)) {
    throw new Error('an id is a hexadecimal number of up to 16 digits');
  }
  return BigInt(`0x${text.replace(/^0x/i, '')}`);
}

/** Parses a lease id, which the API represents as a signed 64-bit integer. */
export function parseLease(text: string): bigint {
  return BigInt.asIntN(64, parseId(text));
}

export function formatLease(id: bigint): string {
  return BigInt.asUintN(64, id).toString(16);
}

/** Formats a count like `88,412`. */
export function formatCount(value: number): string {
  return String(value).replace(/\B(?=(\d{3})+$)/g, ',');
}

const SIZE_UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];

/** Formats a size like `212 MiB` or `20.5 KiB`. */
export function formatBytes(bytes: number): string {
  let value = bytes;
  let unit = 0;
  while (value >= 1024 && unit < SIZE_UNITS.length - 1) {
    value /= 1024;
    unit += 1;
  }
  return `${Number(value.toFixed(value < 100 && unit > 0 ? 1 : 0))} ${SIZE_UNITS[unit]}`;
}

const strict = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** Decodes UTF-8; null if the bytes are not valid. */
export function utf8OrNull(bytes: Uint8Array): string | null {
  try {
    return strict.decode(bytes);
  } catch {
    return null;
  }
}

const DISTANCE_MAX = 3;

/** The candidates that a misspelt word may have meant, nearest first; at most three. */
export function closest(word: string, candidates: Iterable<string>): string[] {
  const limit = Math.min(DISTANCE_MAX, Math.ceil(word.length / 3));
  return [...candidates]
    .filter(candidate => Math.abs(candidate.length - word.length) <= limit)
    .map(candidate => ({ candidate, distance: editDistance(word, candidate) }))
    .filter(({ distance }) => distance <= limit)
    .sort((a, b) => a.distance - b.distance)
    .slice(0, 3)
    .map(({ candidate }) => candidate);
}

/** Insertions, deletions and substitutions, row by row. */
function editDistance(a: string, b: string): number {
  let row = Array.from({ length: b.length + 1 }, (_, j) => j);
  for (let i = 1; i <= a.length; i++) {
    const next = [i];
    for (let j = 1; j <= b.length; j++) {
      const substitution = row[j - 1]! + (a[i - 1] === b[j - 1] ? 0 : 1);
      next.push(Math.min(substitution, row[j]! + 1, next[j - 1]! + 1));
    }
    row = next;
  }
  return row[b.length]!;
}
