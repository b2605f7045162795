// The value of an environment variable, for the library and the server. `docker run --env-file`, systemd and the forms of
// hosting platforms pass on quotes, spaces and comments that a shell would remove.

/** Removes spaces and one pair of quotes around a value, and a comment that follows a space. */
export function plainValue(text: string): string {
  const trimmed = text.trim();
  const quoted = /^(["'])(.*?)\1(\s+#.*)?$/s.exec(trimmed);
  return quoted?.[2] ?? trimmed.replace(/(^|\s+)#.*$/s, '');
}

/**
 * The warning for a name, directory or secret that is used with such characters, because removing them would change the
 * meaning that it had in earlier releases. It omits the value.
 */
export function literalValueWarning(variable: string): string {
  return `${variable} has quotes, spaces or a comment that count as part of its value. If that is a mistake, note that removing them changes the value`;
}
