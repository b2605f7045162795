// The sample of test/support/stored/machine-data.ts. It includes what the build itself has answered.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { removeDirectory, temporaryDirectory } from '../../test/support/process-ports.ts';
import { pack } from '../../test/support/stored/archive.ts';
import { openMachines } from '../../test/support/stored/machine-data.ts';

export async function sampleMachines(build: string, into: string): Promise<void> {
  const load = (entry: string) =>
    import(pathToFileURL(join(build, 'dist', entry, 'index.js')).href);
  const library = { ...(await load('node')), ...(await load('sqlite')) };
  const directory = temporaryDirectory();
  try {
    {
      await using nodes = await openMachines(library, directory);
      await nodes.write();
      writeFileSync(join(directory, 'expected.json'), JSON.stringify(await nodes.read()));
    }
    pack(directory, join(into, 'machines.tar.br'));
  } finally {
    removeDirectory(directory);
  }
}
