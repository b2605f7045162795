// A rolling update of a server cluster that has a peer scope and a root password, as under the chart.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { etcdErrors } from '../../../src/etcd/api/errors.ts';
import { runHere } from '../../cli/program.ts';
import { testDirectory } from '../../support/directories.ts';
import { ask, must, signedIn } from '../../support/json-calls.ts';
import { freePorts, removeDirectory } from '../../support/process-ports.ts';
import { ProcessCluster } from '../../support/processes.ts';
import { buildReleased, hasHistory, LAST_RELEASE } from '../../support/released.ts';

const KEY = { key: 'YQ==' };

test.runIf(hasHistory())(
  'a cluster with a scope and a password is updated, rolls back, and recovers',
  { timeout: 240_000 },
  async () => {
    const directory = testDirectory();
    const secret = join(directory, 'secret');
    const password = join(directory, 'password');
    writeFileSync(secret, 'the secret of all members');
    writeFileSync(password, 'secret\n');
    const flags = [`--peer-secret-file=${secret}`, '--auto-members', '--bcrypt-cost=4'];
    const environment = { KONTIKI_PEER_SCOPE: 'shop', KONTIKI_ROOT_PASSWORD_FILE: password };
    const options = { directory, flags, environment, ports: await freePorts(6) };
    const command = [process.execPath, await buildReleased(LAST_RELEASE, 'cli/main'), 'serve'];
    await using older = await ProcessCluster.start({ ...options, command });
    await using newer = await ProcessCluster.create(options);
    const doors = older.endpoints.map(endpoint => ({ way: 'gRPC', endpoint }) as const);
    const replace = async (i: number, from: ProcessCluster, to: ProcessCluster) => {
      await from.member(i).terminate();
      await to.restart(i);
    };

    await replace(0, older, newer);
    for (const door of doors) {
      expect((await ask(door, 'kv/put', KEY)).message).toBe(etcdErrors.userEmpty.text);
      const root = await signedIn(door, 'root');
      for (const { endpoint } of doors) await must({ ...root, endpoint }, 'kv/range', KEY);
    }
    await replace(1, older, newer);
    await replace(1, newer, older);
    for (const i of [1, 2]) await replace(i, older, newer);

    await newer.kill(0);
    const recover = (scope: string) =>
      runHere([
        'recover',
        `--data-dir=${newer.member(0).dataDir}`,
        flags[0]!,
        `--peer-scope=${scope}`,
        '--accept-data-loss',
      ]);
    expect((await recover('shop')).stderr).toContain('3 of 3 voters');
    expect((await recover('typo')).stderr).toContain('"typo"');
    await newer.killAll();
    expect((await recover('shop')).code).toBe(0);
    await newer.restart(0);
    const root = await signedIn(doors[0]!, 'root');
    removeDirectory(newer.member(1).dataDir);
    await newer.restart(1);
    await must({ ...root, ...doors[1]! }, 'kv/range', KEY);
  },
);
