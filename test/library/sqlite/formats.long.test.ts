// The cluster format selects the rules for SQL, so it must depend on a command's index alone.

import { rmSync } from 'node:fs';
import { dirname } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { TransactionTable } from '../../../src/library/node/tables/transaction-table.ts';
import { type SqliteContext, sqliteMachine } from '../../../src/library/sqlite/index.ts';
import type { BaseMachine } from '../../../src/library/sqlite/machine/base-machine.ts';
import { bootstrapInFormat } from '../../support/older-format.ts';
import { until } from '../../support/process-wait.ts';
import { FileCluster, HAS_SQLITE } from './bank.ts';
import { fileCluster } from './database.ts';

test.runIf(HAS_SQLITE)(
  'a replay in large batches applies each command by the rules of its first run',
  { timeout: 120_000 },
  async () => {
    bootstrapInFormat(8);
    const cluster = new FileCluster({}, [1]);
    const formats = new Map<number, number>();
    cluster.machine = () => {
      const note = (_: unknown, __: unknown, { index }: SqliteContext) =>
        void formats.set(index, (machine as BaseMachine<never>).database.isFormat8 ? 8 : 9);
      const machine: object = sqliteMachine({ migrations: [], commands: { note } });
      return machine;
    };
    const note = () => cluster.node(1).propose({ type: 'note' } as never);
    await cluster.start(1, { finishUpgrade: false });
    await Promise.all(Array.from({ length: 100 }, note));
    await cluster.node(1).kill();
    const node = await cluster.start(1);
    await until('the upgrade is finished', () => note().then(() => node.clusterFormat > 8), 90_000);
    await note();
    const first = new Map(formats);
    expect(new Set(first.values())).toEqual(new Set([8, 9]));
    await cluster.node(1).kill();
    formats.clear();
    rmSync(dirname(cluster.file(1)), { recursive: true });
    await (await cluster.start(1)).read(() => {});
    expect(formats).toEqual(first);
  },
);

// A node of 0.7 would give such a commit another meaning.
test.runIf(HAS_SQLITE).each([8, 9])(
  'a commit takes the lock only after format 8 (%i)',
  { timeout: 60_000 },
  async format => {
    bootstrapInFormat(format);
    const apply = vi.spyOn(TransactionTable.prototype, 'apply');
    onTestFinished(() => apply.mockRestore());
    const db = (await fileCluster({ finishUpgrade: false }, [1])).db(1);
    for (const table of ['a', 'b']) {
      await db.run(`CREATE TABLE ${table} (x)`);
      await until(
        'the lock is free',
        () => (apply.mock.contexts.at(-1) as TransactionTable).lock.holder === null,
      );
    }
    const logged = apply.mock.calls.map(([{ command }]) => Buffer.from(command)).join();
    expect(/"takes"|"free"/.test(logged)).toBe(format > 8);
  },
);
