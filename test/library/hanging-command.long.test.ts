// A command that hangs or ends a real process, in the middle of a large batch.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { testDirectory } from '../support/directories.ts';

const PACKAGE = pathToFileURL(join(import.meta.dirname, '../../dist/node/index.js'));
const PROGRAM = `
  import { writeSync } from 'node:fs';
  import { createNode, fileStorage, MemoryNetwork, memoryTransport, objectMachine } from '${PACKAGE}';

  const { directory, fault, proposes, skipCommands } = JSON.parse(process.argv[1]);
  const commands = {
    add: state => void state.sum++,
    bad(_, __, { index }) {
      writeSync(1, 'within ' + index);
      if (fault === 'ends') process.kill(process.pid, 'SIGKILL');
      for (;;);
    },
  };
  const node = await createNode({
    ...{ id: 1, peers: { 1: 'one:1' }, skipCommands, logger: { warn: console.warn } },
    storage: fileStorage(directory),
    transport: memoryTransport(new MemoryNetwork()),
    machine: objectMachine({ state: { sum: 0 }, commands }),
  });
  await node.ready;
  if (proposes) await Promise.all(Array.from({ length: 100 }, (_, i) => node.propose({ type: i === 57 ? 'bad' : 'add' })));
  console.log('sum', await node.read(({ state }) => state.sum));
  await node.close();
`;

async function run(settings: object): Promise<{ output: string; warnings: string[] }> {
  const args = ['--input-type=module', '--eval', PROGRAM, JSON.stringify(settings)];
  const child = spawn(process.execPath, args);
  onTestFinished(() => void child.kill('SIGKILL'));
  let output = '';
  let errors = '';
  child.stderr.on('data', text => (errors += text));
  child.stdout.on('data', text => {
    output += text;
    if (output.startsWith('within')) child.kill('SIGKILL');
  });
  await once(child, 'close');
  return { output, warnings: errors.split('\n').filter(line => line.includes('skipCommands')) };
}

test.each(['hangs', 'ends'])(
  'a command that %s the process twice is named at the next start',
  { timeout: 120_000 },
  async fault => {
    const directory = testDirectory();
    const first = await run({ directory, fault, proposes: true });
    const index = Number(first.output.replace('within', ''));
    const named = new RegExp(`index ${index} of the type "bad".*skipCommands: \\[${index}\\]`);
    expect((await run({ directory, fault })).warnings).toEqual([]);
    expect((await run({ directory, fault })).warnings).toEqual([expect.stringMatching(named)]);
    const served = { output: 'sum 99\n', warnings: [] };
    expect(await run({ directory, fault, skipCommands: [index] })).toEqual(served);
    expect(await run({ directory, fault, skipCommands: [index] })).toEqual(served);
  },
);
