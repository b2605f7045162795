// Random migration scripts on a plain SQLite, on the engine of the last release, and on today's.
// KONTIKI_SEED=5-200 npx vitest run test/compat/released/migrations.long.test.ts runs other seeds.

import { expect, onTestFinished, test } from 'vitest';
import * as library from '../../../src/library/entry/index.ts';
import * as present from '../../../src/library/sqlite/index.ts';
import { Prng } from '../../../src/verify/sim/time/prng.ts';
import { seedRange } from '../../support/proof.ts';
import { buildReleased, hasHistory, LAST_RELEASE, type Released } from '../../support/released.ts';
import { seedsIn } from '../../support/storm-seeds.ts';
import {
  type Migration,
  migrationOf,
  OFF,
  runOnSqlite,
  STATE,
  TABLES,
} from './migration-scripts.ts';

const SCRIPTS_PER_SEED = 50;
const ROUTES = ['exec', 'exec', 'nested', 'libsql'] as const;
type Route = (typeof ROUTES)[number];

async function open(commit?: Released) {
  const load = async (entry: string) => import(await buildReleased(commit!, entry));
  const { devCluster }: typeof library = commit ? await load('node/index') : library;
  const engine: typeof present = commit ? await load('sqlite/index') : present;
  const cluster = await devCluster(1, {
    machine: () => engine.sqliteDatabase(),
    logger: { warn() {} },
  });
  onTestFinished(() => cluster.close());
  const db = engine.database(cluster);
  const routes = {
    exec: (script: string) => db.exec(script),
    nested: (script: string) => db.transaction(tx => tx.exec(script)),
    libsql: async (script: string) => engine.libsqlClient(cluster).executeMultiple(script),
  };
  return async ({ setUp, statements }: Migration, route: Route) => {
    await db.exec([OFF, ...TABLES.map(table => `DROP TABLE IF EXISTS ${table}`)].join(';'));
    await db.exec(setUp);
    const error = await routes[route](statements.join(';\n')).then(() => null, String);
    return { error, state: error === null ? (await db.get(STATE))!['state'] : null };
  };
}

test.runIf(hasHistory()).each(seedsIn(seedRange({ ci: '1', proof: '1-4' })))(
  "a migration that had SQLite's result in the last release still has it, with seed %i",
  { timeout: 120_000 },
  async seed => {
    const random = Prng.stream(seed, 'migrations');
    const runners = await Promise.all([open(), open(LAST_RELEASE)]);
    let rightBefore = 0;
    for (let i = 0; i < SCRIPTS_PER_SEED; i++) {
      const migration = migrationOf(random);
      const route = random.pick(ROUTES);
      const plain = runOnSqlite(migration);
      if (plain.state === null) continue;
      const [now, released] = await Promise.all(runners.map(run => run(migration, route)));
      const story = [route, migration.setUp, ...migration.statements, now!.error].join('\n');
      if (plain.commitsOrphans && now!.error?.includes('refer to missing rows')) continue;
      if (released!.state === plain.state) {
        expect(now!.state, story).toBe(plain.state);
        rightBefore += 1;
      }
      expect([null, plain.state, runOnSqlite(migration, true).state], story).toContain(now!.state);
    }
    expect(rightBefore).toBeGreaterThan(SCRIPTS_PER_SEED / 5);
  },
);
