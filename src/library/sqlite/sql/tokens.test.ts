import { expect, test } from 'vitest';
import { boundaryOf } from './control-statements.ts';
import { excerptOf } from './excerpt.ts';
import { kindOf, loggedKindOf, loggedTextOf, statementsOf } from './statements.ts';
import { parametersIn, tokensOf } from './tokens.ts';

test('quotes and comments hide each other, and may be unclosed', () => {
  const texts = tokensOf(`a$b'--''x' -- '\r'\n"/*""" /* " */ [a"] x'0a' 1.5e-3 .5 é 'open`).map(
    ({ text }) => text,
  );
  expect(texts).toEqual([
    'a$b',
    "'--''x'",
    '"/*"""',
    '[a"]',
    "x'0a'",
    '1.5e-3',
    '.5',
    'é',
    "'open",
  ]);
  expect(parametersIn(`?, ?12, :a, @b, $é, a$b, '$.x' -- :c`)).toEqual([
    '?',
    '?12',
    ':a',
    '@b',
    '$é',
  ]);
});

test.each([
  ["UPDATE t -- Ada's\nSET k = 'secret' WHERE id = 4711", "UPDATE t SET k = '...' WHERE id = ?"],
  ["UPDATE [it's] /* secret */ SET k = x'53', n = ?1", "UPDATE [it's] SET k = '...', n = ?1"],
  ['UPDATE "t" SET "k" = "secret", "n" = "t"."m"', 'UPDATE "t" SET "k" = "...", "n" = "t"."m"'],
  [`INSERT INTO t VALUES (0x1f, "secret", 'open`, `INSERT INTO t VALUES (?, "...", '...'`],
  ["VALUES ('O'Brien', 'secret')", "VALUES ('...'..."],
  ["VALUES ('James\\' secret', 'secret')", "VALUES ('...'..."],
])('the excerpt of %j has no value', (sql, excerpt) => {
  expect(excerptOf(sql)).toBe(`\`${excerpt}\``);
});

test.each([
  ['PRAGMA "main" . [foreign_keys] = \'off\'', 'keysOff'],
  ['PRAGMA defer_foreign_keys ( 1 )', 'deferKeys'],
  ['PRAGMA user_version = - 1', 'write'],
  ['PRAGMA user_version', 'read'],
  ['PRAGMA foreign_keys = ON ; SELECT 1', 'read'],
  ['ROLLBACK TRANSACTION t TO SAVEPOINT s ;', 'savepoint'],
  ['RELEASE _Kontiki_draft', 'write'],
  ['WITH t AS ( SELECT 1 ) REPLACE INTO a SELECT 1', 'change'],
  ['WITH t AS ( SELECT :update ) SELECT replace ( 1 , 2 , 3 )', 'read'],
])('%s has its kind with any comments', (sql, kind) => {
  for (const gap of [' ', "/* ; = ' */", ' -- "\r\n'])
    expect(kindOf(gap + sql.replaceAll(' ', gap))).toBe(kind);
});

test('a transaction may have a name, and a trigger ends at its own END', () => {
  expect(boundaryOf('end transaction "a b";')?.verb).toBe('COMMIT');
  expect(boundaryOf('ROLLBACK TRANSACTION TO s')).toBeNull();
  const trigger =
    'CREATE/**/TRIGGER t AFTER INSERT ON a BEGIN SELECT CASE WHEN 1 THEN 2 END; /**/ END;';
  expect(statementsOf(`${trigger} SELECT ';'`)).toEqual([trigger, "SELECT ';'"]);
});

test('logged statements mean the same to this release and to earlier ones', () => {
  expect(loggedKindOf('WITH t AS (SELECT :update) SELECT * FROM t')).toBe('change');
  expect(loggedTextOf('savepoint /**/ "a""b"', 'savepoint')).toBe('SAVEPOINT `a"b`');
  expect(loggedTextOf('PRAGMA "defer_foreign_keys"(1)', 'deferKeys')).toBe(
    'PRAGMA defer_foreign_keys = ON',
  );
});
