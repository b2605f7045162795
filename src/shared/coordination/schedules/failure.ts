// Formats the error of a scheduled function, for the schedule's history and for the log.

import { messageOf } from '../../../core/base/errors.ts';

/** Error messages are truncated: every node stores them, and a database error may quote a whole query with its data. */
const TEXT_LENGTH_MAX = 1000;
/** Limits for one log line: the characters of each stack, and the errors in it. */
const STACK_LENGTH_MAX = 4000;
const ERRORS_MAX = 8;

/** The text that is stored for an error. */
export function errorText(error: unknown): string {
  const causes = () => withCauses(error).slice(1).map(textOf).filter(Boolean).join('; ');
  // Node reports a failed connection as an AggregateError without a message.
  const text = textOf(error) || causes() || messageOf(propertyOf(error, 'name') ?? '');
  return text.slice(0, TEXT_LENGTH_MAX);
}

/** Some libraries throw plain objects, and an error of another realm is no instance of Error. */
function textOf(error: unknown): string {
  const message = propertyOf(error, 'message');
  return typeof message === 'string' ? message : messageOf(error);
}

/** The log line for a failed run, with the error's stack and those of its causes. */
export function failureMessage(key: string, error: unknown): string {
  const stacks = withCauses(error).map(stackOf).join('; caused by ');
  const text = errorText(error);
  return `the run ${key} failed: ${text}${stacks === text ? '' : ` (${stacks})`}`;
}

/** The error, its causes, and the errors of an AggregateError, which is how Node reports a failed connection. */
function withCauses(error: unknown): unknown[] {
  const found = new Set([error]);
  for (const one of found) {
    const errors = propertyOf(one, 'errors');
    const causes = [propertyOf(one, 'cause'), ...(Array.isArray(errors) ? errors : [])];
    for (const cause of causes)
      if (cause !== undefined && found.size < ERRORS_MAX) found.add(cause);
  }
  return [...found];
}

function stackOf(error: unknown): string {
  const stack = propertyOf(error, 'stack');
  const message = textOf(error).slice(0, TEXT_LENGTH_MAX);
  if (typeof stack !== 'string') return message;
  // A long message must not push the frames out of the line.
  const short = stack.replace(textOf(error), () => message).slice(0, STACK_LENGTH_MAX);
  return (short.includes(message) ? short : `${message} ${short}`).replace(/\n +at /g, ' at ');
}

/** Anything can be thrown, including an object whose getters throw. */
function propertyOf(error: unknown, name: string): unknown {
  try {
    return (error as Record<string, unknown> | null | undefined)?.[name];
  } catch {
    return undefined;
  }
}
