// Prisma through prismaAdapter(), beside its own adapter on libsqlClient(). Fifty callers use a follower of three nodes, whose
// round trips take 2 ms. The two adapters take turns in the same process.
//
//   npm run bench -- prisma [--rounds 3] [--seconds 3]

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { installIn, PRISMA_VERSION, runTool } from '../test/library/sqlite/orms/packages.ts';
import { SqliteNodes } from './peers/sqlite/nodes.ts';
import { Testbed } from './peers/testbed.ts';
import { describeMachine, type Figures, type Pair, positive, tableOf } from './versus/table.ts';

const CALLERS = 50;
const PACKAGES = ['prisma', '@prisma/client', '@prisma/adapter-libsql'];
const SCHEMA = `
generator client {
  provider = "prisma-client-js"
  output = "generated"
}
datasource db {
  provider = "sqlite"
}
model Item {
  id Int @id @default(autoincrement())
  amount Int
}`;

const { values } = parseArgs({
  options: { rounds: { type: 'string', default: '3' }, seconds: { type: 'string', default: '3' } },
});
const rounds = positive('rounds', values.rounds);
const seconds = positive('seconds', values.seconds);
console.log(describeMachine());

await using testbed = new Testbed();
const project = testbed.directory;
console.error(`Installing Prisma ${PRISMA_VERSION} …`);
await installIn(
  project,
  PACKAGES.map(name => `${name}@${PRISMA_VERSION}`),
);
writeFileSync(join(project, 'schema.prisma'), SCHEMA);
await runTool(project, 'prisma generate');
const nodes = new SqliteNodes(testbed, 'prisma', { project });
const follower = nodes.workers.get(((await nodes.startAll()) % 3) + 1)!;
await follower.call('setUp');

const results: Pair[] = [];
for (let round = 0; round <= rounds; round++) {
  console.error(round === 0 ? 'warming up' : `round ${round} of ${rounds}`);
  results.push([await figuresOf('own'), await figuresOf('stock')]);
}
console.log(`\n${tableOf("Prisma's adapter", results.slice(1))}`);

async function figuresOf(adapter: string): Promise<Figures> {
  const figures: Figures = {};
  for (const load of ['writes', 'transactions', 'reads']) {
    const { rate } = await follower.call<{ rate: number }>('measure', adapter, load, {
      callers: CALLERS,
      seconds,
    });
    figures[`${load} a second`] = { value: rate, isLessBetter: false };
  }
  return figures;
}
