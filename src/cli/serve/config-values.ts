// Converts a value of --config-file to the text that its flag takes.

import { usageError } from '../terminal/report.ts';
import { isMapping } from './config-yaml.ts';
import { OLD_NAMES } from './other-flags.ts';
import { SERVE_FLAGS, USED_FLAGS } from './serve-flags.ts';

const NUMERIC_PLACEHOLDERS = new Set(['N', 'MS', 'SECONDS', 'YEARS', 'MIB', 'TIME']);
const PLACEHOLDERS = new Map(USED_FLAGS.map(({ name, placeholder }) => [name, placeholder]));
const YAML_NUMBER = /^([+-]?\d[\d_]*(\.\d*)?(e[+-]?\d+)?|0x[\da-f]+|0o[0-7]+|0b[01]+)$/i;

/**
 * In etcd's file, a duration without a unit counts nanoseconds. Each flag maps to the smallest number that is read
 * that way. Smaller numbers count seconds, as on the command line: released files rely on that, and as
 * nanoseconds they would be less than 0.1 ms.
 */
const NANOSECONDS_FROM = new Map([
  ['watch-progress-notify-interval', 0],
  ['warning-apply-duration', 86_401],
  ['warning-unary-request-duration', 86_401],
]);

/** Converts a value of the configuration file to a flag's text. Throws a CliError. */
export function flagText(flag: string, value: unknown, source: string): string {
  const items = [value].flat();
  if (items.some(item => isMapping(item) || Array.isArray(item)))
    throw usageError(`${source} must be a value or a list of values.`);
  const text = items.join().trim();
  if (text.includes('\0')) throw usageError(`${source} contains a NUL character.`);
  if (SERVE_FLAGS.booleans.has(flag))
    return text.replace(/^(y|yes|on)$/i, 'true').replace(/^(n|no|off)$/i, 'false');
  const name = OLD_NAMES[flag] ?? flag;
  return NUMERIC_PLACEHOLDERS.has(PLACEHOLDERS.get(name) ?? '') ? numberText(name, text) : text;
}

/** Helm renders large integers as floats, such as 8.589934592e+09. */
function numberText(flag: string, text: string): string {
  const number = YAML_NUMBER.test(text) ? Number(text.replaceAll('_', '')) : Number.NaN;
  if (!Number.isSafeInteger(number)) return text;
  // A duration such as `5.0` counts seconds, as on the command line.
  if (PLACEHOLDERS.get(flag) === 'TIME' && /^\d+\.\d+$/.test(text)) return text;
  const isNanoseconds = number >= (NANOSECONDS_FROM.get(flag) ?? Number.POSITIVE_INFINITY);
  return isNanoseconds ? `${Math.ceil(number / 1e6)}ms` : String(number);
}
