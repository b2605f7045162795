// The value of an environment variable, for the library and the server. `docker run --env-file`, systemd and the forms of
// hosting platforms pass on quotes, spaces and comments that a shell would remove.

import { wrongValue } from './check-options.ts';

/** Removes spaces and one pair of quotes around a value, and each comment from a space and `#` to the end of its line. */
export function plainValue(text: string): string {
  const trimmed = text.trim();
  const quoted = /^(["'])(.*?)\1(\s+#.*)?$/s.exec(trimmed);
  return quoted?.[2] ?? trimmed.replace(/(^|\s+)#.*/g, '').trim();
}

/** Removes only spaces and one pair of quotes around a value. It is for a name that must differ whenever the text does. */
export function wholeValue(text: string): string {
  return text.trim().replace(/^(["'])(.*)\1$/s, '$2');
}

/** The value of a variable that is on or off. Undefined if it is unset or empty. */
export function switchValue(name: string, value: string | undefined): boolean | undefined {
  const text = plainValue(value ?? '');
  if (text === '') return undefined;
  if (/^(true|1|yes|on)$/i.test(text)) return true;
  if (/^(false|0|no|off)$/i.test(text)) return false;
  throw wrongValue(name, text, 'true or false');
}

/**
 * The warning for a name, directory or secret that is used with such characters, because removing them would change the
 * meaning that it had in earlier releases. It omits the value.
 */
export function literalValueWarning(variable: string): string {
  return `${variable} has quotes, spaces or a comment that count as part of its value. If that is a mistake, note that removing them changes the value`;
}
