// Makes users' text safe for a log line: a name must not start a new line or send commands to a terminal.

const CONTROLS = /[\x00-\x1f\x7f-\x9f\u2028\u2029\u202a-\u202e\u2066-\u2069]/g;
const SHORT: Readonly<Record<string, string>> = { '\n': '\\n', '\r': '\\r', '\t': '\\t' };

/**
 * Replaces the control characters in a text with escapes. Leaves backslashes alone, so paths stay readable and escaping
 * twice changes nothing.
 */
export function escapeControls(text: string): string {
  return text.replace(
    CONTROLS,
    char => SHORT[char] ?? `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}
