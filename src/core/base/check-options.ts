// Validates options from plain JavaScript, which may be missing, misspelled, or of the wrong type.

import { KontikiError } from './errors.ts';

export function invalid(text: string): KontikiError {
  return new KontikiError('INVALID_OPTION', 'not-applied', text);
}

/**
 * Throws INVALID_OPTION unless the value is a node id. An id from `process.argv` is a string, and would silently match no
 * member.
 */
export function checkId(name: string, id: number): void {
  if (!Number.isSafeInteger(id) || id < 1) {
    const shown = typeof id === 'number' ? id : JSON.stringify(id);
    throw invalid(`${name} is ${shown}, but node ids are whole numbers from 1.`);
  }
}

export function checkPositive(name: string, value: number): void {
  checkNumber(name, value, value > 0, 'positive');
}

/** Throws unless the value is a boolean or undefined. */
export function checkBoolean(name: string, value: boolean | undefined): void {
  if (value !== undefined && typeof value !== 'boolean')
    throw wrongValue(name, value, 'true or false');
}

export function checkNumber(
  name: string,
  value: unknown,
  isInRange: boolean,
  wanted: string,
): void {
  if (typeof value === 'string') {
    throw invalid(`${name} is the string ${JSON.stringify(value)}, but must be a number.`);
  }
  if (!isInRange) throw invalid(`${name} is ${value}, but must be ${wanted}.`);
}

export function wrongValue(name: string, value: unknown, wanted: string): KontikiError {
  return invalid(`${name} is ${inspected(value)}, but must be ${wanted}.`);
}

function inspected(value: unknown): string {
  if (typeof value === 'string' && mayHavePassword(value))
    return 'a string that may have a password';
  return typeof value === 'object' && value !== null ? 'an object' : JSON.stringify(value);
}

/** Whether the text looks like a database URL or a connection string, also a mistyped one. */
export function mayHavePassword(text: string): boolean {
  return /:.*(@|%40)|(password|pwd)\s*=|postgres(ql)?:\//is.test(text);
}

/** Whether a value that should be a path is a URL, also one whose second slash is lost. A Windows drive is none. */
export function looksLikeUrl(text: string): boolean {
  return /:\/\/|^[a-z][\w+.-]+:\//i.test(text);
}

/** Rejects unknown option names, and options that are not an object. Both would silently leave the defaults. */
export function checkNames(options: unknown, known: readonly string[]): void {
  if (typeof options !== 'object' || options === null) {
    throw invalid(
      `options are an object with any of ${known.join(', ')}, not ${mayHavePassword(String(options)) ? 'a URL' : String(options)}.`,
    );
  }
  for (const name of Object.keys(options)) {
    if (known.includes(name)) continue;
    const meant = known.find(one => isNear(one.toLowerCase(), name.toLowerCase()));
    const next = meant === undefined ? `There are ${known.join(', ')}.` : `Did you mean ${meant}?`;
    throw invalid(`there is no option ${name}. ${next}`);
  }
}

/** Whether one name is a prefix or the plural of the other, or they differ by one added, missing or wrong letter. */
function isNear(a: string, b: string): boolean {
  if (Math.min(a.length, b.length) < 3) return false;
  if (a.startsWith(b) || b.startsWith(a)) return true;
  if (a.replace(/ies$/, 'y') === b.replace(/ies$/, 'y')) return true;
  const withoutOne = (text: string) =>
    Array.from(text, (_, i) => text.slice(0, i) + text.slice(i + 1)).concat(text);
  const shortened = new Set(withoutOne(a));
  return withoutOne(b).some(text => shortened.has(text));
}

const TTL_MS_MIN = 1000;

/** Checks the time to live of a lock, or of anything else that ends by itself when its node dies. */
export function checkTtl(ttlMs: number): void {
  const isInRange = ttlMs >= TTL_MS_MIN && ttlMs < 2 ** 31;
  checkNumber('ttlMs', ttlMs, isInRange, `at least ${TTL_MS_MIN}, and less than 2^31`);
}
