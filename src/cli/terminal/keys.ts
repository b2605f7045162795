// Single keys from the terminal, without Enter.

const CTRL_C = '\x03';
const CTRL_D = '\x04';

/** Calls `press` for each key, with `q` for Ctrl-C and Ctrl-D. Returns a function that restores the terminal. */
export function readKeys(press: (key: string) => void): () => void {
  const { stdin } = process;
  const listener = (data: Buffer) => {
    for (const char of data.toString()) {
      press(char === CTRL_C || char === CTRL_D ? 'q' : char.toLowerCase());
    }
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
