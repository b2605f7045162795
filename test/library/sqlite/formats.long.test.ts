// The cluster format selects the rules for SQL, so it must depend on a command's index alone.

import { rmSync } from 'node:fs';
import { dirname } from 'node:path';
import { expect, test } from 'vitest';
import { WIRE_VERSION } from '../../../src/core/engine/wire/message.ts';
import { FORMAT_FROM } from '../../../src/library/node/interfaces/durable-state-machine.ts';
import { type SqliteContext, sqliteMachine } from '../../../src/library/sqlite/index.ts';
import { until } from '../../support/process-wait.ts';
import { FileCluster } from './bank.ts';

test('a replay in large batches applies each command by the rules of its first run', {
  timeout: 120_000,
}, async () => {
  const cluster = new FileCluster({}, [1]);
  const formats = new Map<number, number>();
  cluster.machine = () => {
    let format = () => 0;
    const note = (_: unknown, __: unknown, { index }: SqliteContext) =>
      void formats.set(index, format());
    return Object.assign(sqliteMachine({ migrations: [], commands: { note } }), {
      [FORMAT_FROM]: (given: () => number) => void (format = given),
    });
  };
  const note = () => cluster.node(1).propose({ type: 'note' } as never);
  await cluster.start(1, { finishUpgrade: false });
  await Promise.all(Array.from({ length: 100 }, note));
  await cluster.node(1).kill();
  const node = await cluster.start(1);
  await until(
    'the upgrade is finished',
    () => note().then(() => node.clusterFormat === WIRE_VERSION),
    90_000,
  );
  await note();
  const first = new Map(formats);
  expect(new Set(first.values())).toEqual(new Set([WIRE_VERSION - 1, WIRE_VERSION]));
  await cluster.node(1).kill();
  formats.clear();
  rmSync(dirname(cluster.file(1)), { recursive: true });
  await (await cluster.start(1)).read(() => {});
  expect(formats).toEqual(first);
});
