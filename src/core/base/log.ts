// The logging interface of a node.

import { escapeControls } from './escape.ts';

export type LogLevel = 'debug' | 'info' | 'warn' | 'error';

export type Log = (level: LogLevel, message: string) => void;

/** An object with any of the four logging methods, such as `console`. */
export type Logger = { readonly [level in LogLevel]?: (message: string) => void };

/** Each message reaches the logger as one line, whatever names and error texts it quotes. */
export function logTo(logger: Logger | undefined): Log {
  return (level, message) => {
    try {
      logger?.[level]?.(escapeControls(message));
    } catch {
      // A logger that fails, or was closed before the node, is no reason to end the node.
    }
  };
}
