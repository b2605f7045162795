// Where a node writes its messages for the operator.

export type LogLevel = 'debug' | 'info' | 'warn' | 'error';

export type Log = (level: LogLevel, message: string) => void;

/** `console` is one. */
export type Logger = { readonly [level in LogLevel]?: (message: string) => void };

export function logTo(logger: Logger | undefined): Log {
  return (level, message) => {
    try {
      logger?.[level]?.(message);
    } catch {
      // A logger that fails, or was closed before the node, is no reason to end the node.
    }
  };
}
