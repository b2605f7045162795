// Chooses the statements of a dump that an import runs. Each batch has a connection and a transaction of its own.

import { boundaryOf, pragmaOf } from '../sql/control-statements.ts';
import { excerptOf } from '../sql/excerpt.ts';
import { splitStatements } from '../sql/statements.ts';
import { tokensOf, verbOf } from '../sql/tokens.ts';

/** These are stored in the database. The other PRAGMAs only set up a connection. */
const STORED_PRAGMAS = ['user_version', 'application_id'];
/** The first line of the output of `.recover`. */
const SHELL_SETTING = /^\.dbconfig defensive off\s/;

export class DumpStatements {
  /** Whether a BEGIN has yet to be committed. */
  isOpen = false;
  hasStatements = false;
  #hasCrLf: boolean | undefined;
  #writableSchema = 'PRAGMA writable_schema = OFF';

  /** Like `sqlite3`, it reads CRLF as LF. But in a file whose statements end with LF, a CR is part of a value. */
  split(text: string): ReturnType<typeof splitStatements> {
    if (text.includes('\0'))
      throw new Error(
        'the dump has a NUL byte, at which SQLite would stop reading a statement. Save it as UTF-8, or load it with sqlite3 and import the database file',
      );
    const { statements, rest } = splitStatements(text.replace(SHELL_SETTING, ''));
    const [first] = statements;
    if (first !== undefined)
      this.#hasCrLf ??= /^.*\r\n/.test(text.slice(text.indexOf(first) + first.length));
    return {
      statements: this.#hasCrLf ? statements.map(sql => sql.replaceAll('\r\n', '\n')) : statements,
      rest,
    };
  }

  batchOf(statements: readonly string[]): string[] {
    this.hasStatements ||= statements.length > 0;
    return [this.#writableSchema, ...statements.filter(sql => this.#runs(sql))];
  }

  #runs(sql: string): boolean {
    const verb = verbOf(sql);
    if (verb === 'INSERT') return true;
    if (verb === 'ATTACH' || (verb === 'VACUUM' && tokensOf(sql).some(({ key }) => key === 'INTO')))
      throw new Error(
        `an import uses no other file, but the dump has ${excerptOf(sql)}. Load it with sqlite3, and import the database file`,
      );
    if (verb === 'PRAGMA') {
      const { name = '', value } = pragmaOf(sql) ?? {};
      if (name === 'writable_schema' && value !== null) this.#writableSchema = sql;
      return name === 'writable_schema' || STORED_PRAGMAS.includes(name);
    }
    const boundary = boundaryOf(sql);
    if (boundary?.verb === 'ROLLBACK')
      throw new Error(
        'the dump ends with ROLLBACK, because sqlite3 could not read all of the database',
      );
    if (boundary !== null) this.isOpen = boundary.verb === 'BEGIN';
    return boundary === null && verb !== 'VACUUM';
  }
}
