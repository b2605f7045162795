// The real machine and a simulated one, each with an empty directory for the current test.

import { realpathSync } from 'node:fs';
import type { DatabaseHost } from '../../../src/etcd/kv/lmdb/host.ts';
import { systemDatabaseHost } from '../../../src/etcd/kv/lmdb/system-host.ts';
import { testDirectory } from '../../support/directories.ts';
import { SimulatedMachine } from '../../support/simulated-machine.ts';

type HostAndDirectory = [host: DatabaseHost, directory: string];

function real(): HostAndDirectory {
  const directory = testDirectory();
  return [systemDatabaseHost, realpathSync(directory)];
}

function simulated(): HostAndDirectory {
  const host = new SimulatedMachine().start();
  host.files.mkdirSync('/test');
  return [host, '/test'];
}

export const HOSTS = Object.entries({ real, simulated });
