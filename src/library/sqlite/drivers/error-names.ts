// The names of SQLite's result codes, which other drivers use as the `code` of an error.

const PRIMARY =
  `OK ERROR INTERNAL PERM ABORT BUSY LOCKED NOMEM READONLY INTERRUPT IOERR CORRUPT NOTFOUND FULL CANTOPEN
  PROTOCOL EMPTY SCHEMA TOOBIG CONSTRAINT MISMATCH MISUSE NOLFS AUTH FORMAT RANGE NOTADB`.split(
    /\s+/,
  );
const CONSTRAINTS =
  'CHECK COMMITHOOK FOREIGNKEY FUNCTION NOTNULL PRIMARYKEY TRIGGER UNIQUE VTAB ROWID PINNED DATATYPE'.split(
    ' ',
  );

/** The name of a SQLite error code, such as SQLITE_CONSTRAINT for 19, and SQLITE_CONSTRAINT_UNIQUE for 2067. */
export function nameOfCode(errcode: number): string {
  const primary = PRIMARY[errcode & 0xff] ?? 'ERROR';
  const detail = primary === 'CONSTRAINT' && CONSTRAINTS[(errcode >> 8) - 1];
  return detail ? `SQLITE_${primary}_${detail}` : `SQLITE_${primary}`;
}
