// Single keys from the terminal, without Enter.

const CTRL_C = '\x03';
const CTRL_D = '\x04';

/**
 * The letters in one read from the terminal, or `q` for Ctrl-C and Ctrl-D. Input with other characters has no keys,
 * because it is pasted text or an escape sequence: End sends `ESC [ F`, and F2 sends `ESC O Q`.
 */
export function keysIn(input: string): string[] {
  if (input.includes(CTRL_C) || input.includes(CTRL_D)) return ['q'];
  return /^[a-z]+[\r\n]*$/i.test(input) ? [...input.trimEnd().toLowerCase()] : [];
}

/** Calls `press` for each key. Returns a function that restores the terminal. */
export function readKeys(press: (key: string) => void): () => void {
  const { stdin } = process;
  const listener = (data: Buffer) => {
    for (const key of keysIn(data.toString())) press(key);
  };
  stdin.setRawMode(true);
  stdin.resume();
  stdin.on('data', listener);
  return () => {
    stdin.off('data', listener);
    stdin.setRawMode(false);
    stdin.pause();
  };
}
