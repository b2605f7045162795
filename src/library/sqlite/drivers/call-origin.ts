// Finds the place in the user's code from which a call came, for a message.

/** Captures the stack now, which is cheap. The returned function formats it, and returns null if all frames are libraries'. */
export function originOf(): () => string | null {
  const error = new Error();
  return () => {
    const [own = '', ...frames] = (error.stack ?? '').split('\n    at ').slice(1);
    // The package's own frames are found by this file's path, because the package need not be in node_modules.
    const root = /([^\s(]+)[\\/][^\\/]+[\\/][^\\/]+$/.exec(own)?.[1] ?? own;
    const isLibrary = (frame: string) =>
      frame.includes(root) || /node_modules|node:|<anonymous>\)/.test(frame);
    const frame = frames.find(one => !isLibrary(one));
    return frame === undefined ? null : `called at ${frame}`;
  };
}
