// Prints a command's result in the chosen output format.

import { ExitCode } from './exit-codes.ts';
import type { OutputFormat, Session } from './session.ts';

type Result = Record<Exclude<OutputFormat, 'json'>, string> & { readonly json: object };

export function printResult(session: Session, result: Result): ExitCode {
  if (session.format === 'json') session.printJson(result.json);
  else session.print(result[session.format]);
  return ExitCode.OK;
}

/** Confirms a change. `text` describes it on a terminal. */
export function printDone(session: Session, json: object, text: string): ExitCode {
  const table = `${session.style.green('OK')}  ${text}\n`;
  return printResult(session, { json, plain: 'OK\n', table });
}

export function asLines(texts: readonly string[]): string {
  return texts.map(text => `${text}\n`).join('');
}
