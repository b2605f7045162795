// The drivers of the differential test.

import * as connect from './runner.ts';
import {
  BIGINTS,
  FAILING_CALLS,
  type Generator,
  knexCall,
  ODD_VALUES,
  SCALARS,
  SECOND_FAILS,
  sequelizeCall,
  sqlite3Call,
  storing,
  WIDE_NUMBERS,
} from './steps.ts';

export type Driver = 'sqlite3Driver()' | 'libsqlClient()' | 'prismaAdapter()';
/** The functions that the runner has. `values` has only sql(). */
export type Api = 'callbacks' | 'sequelize' | 'knex' | 'values';

export interface Subject {
  readonly title: string;
  /** Its name in the manual's table. */
  readonly driver: Driver;
  readonly api: Api;
  readonly connect: string;
  /** Calls that every run makes first. */
  readonly steps: readonly string[];
  readonly generator?: Generator;
}

const VALUES = [...SCALARS, ...WIDE_NUMBERS, ...ODD_VALUES];
const KEYS = "sql('PRAGMA foreign_keys')";
const PRISMA_VALUES = [
  ...["'int', 7", "'int', '7'", "'int', 2 ** 31", "'bigint', '4503599627370497'", "'bigint', 7"],
  ...["'float', 7", "'float', 1.5", "'decimal', '19.99'", "'boolean', true", "'boolean', false"],
  ...[
    "'string', '7'",
    "'string', null",
    "'json', '{}'",
    "'bytes', 'AP8='",
    "'bytes', Uint8Array.of(1)",
  ],
  ...["'datetime', '2020-01-02T03:04:05.006Z'", "'datetime', new Date(5)", "'unknown', 7"],
].map(pair => `[${pair}]`);

const KNEX_STEPS = [
  "db.schema.createTable('tags', table => (table.increments(), table.string('a').unique(), table.integer('b')))",
  "db('tags').insert({ a: 4711, b: 1999 })",
  "db.schema.alterTable('tags', table => (table.dropColumn('b'), table.string('a').notNullable().alter()))",
  "db('tags').columnInfo()",
  "db.raw('')",
  "sql('PRAGMA encoding = \"UTF-16\"').then(() => sql('PRAGMA encoding'))",
  "db('tags').where({ a: 4711 })",
];

export const SUBJECTS: readonly Subject[] = [
  {
    title: 'sqlite3',
    driver: 'sqlite3Driver()',
    api: 'callbacks',
    connect: connect.SQLITE3_DRIVER,
    steps: [
      KEYS,
      ...[...SCALARS, 'undefined'].map(storing),
      'get(\'SELECT "word" AS a\')',
      `get(${SECOND_FAILS})`,
      "get('SELECT ? AS a', 1, undefined)",
      "all('SELECT ? AS a, ? AS b', [undefined, 1, undefined])",
      "run('DELETE FROM cells', undefined, undefined).then(() => {})",
      ...FAILING_CALLS,
    ],
    generator: { own: sqlite3Call, values: SCALARS },
  },
  {
    title: 'sqlite3 through Sequelize',
    driver: 'sqlite3Driver()',
    api: 'sequelize',
    connect: connect.SEQUELIZE,
    steps: [KEYS, ...SCALARS.map(storing)],
    generator: { own: sequelizeCall, values: SCALARS },
  },
  {
    title: 'sqlite3 through Knex',
    driver: 'sqlite3Driver()',
    api: 'knex',
    connect: connect.KNEX,
    steps: [KEYS, ...SCALARS.map(storing), ...KNEX_STEPS],
    generator: { own: knexCall, values: SCALARS },
  },
  {
    title: 'sqlite3 for the values of sqlite3Driver()',
    driver: 'sqlite3Driver()',
    api: 'values',
    connect: connect.SQLITE3_DRIVER,
    steps: [...VALUES, 'undefined'].map(storing),
  },
  {
    title: '@libsql/client for the values of libsqlClient()',
    driver: 'libsqlClient()',
    api: 'values',
    connect: connect.LIBSQL_CLIENT,
    steps: [...VALUES, ...BIGINTS, '2n ** 64n', 'undefined', 'new ArrayBuffer(1)'].map(storing),
  },
  {
    title: "Prisma's adapter for the values of prismaAdapter()",
    driver: 'prismaAdapter()',
    api: 'values',
    connect: connect.PRISMA_ADAPTER,
    steps: PRISMA_VALUES.map(storing),
  },
];
