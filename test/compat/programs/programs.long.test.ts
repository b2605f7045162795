// What the documentation of released commits tells people to write runs with today's package, letter for letter but
// for ports.

import { afterAll, describe, expect, test } from 'vitest';
import { sampledInCi } from '../../support/proof.ts';
import { LAST_RELEASE, RELEASED } from '../../support/released.ts';
import { type Program, programsOf, Sandbox } from './sandbox.ts';

const sandbox = new Sandbox();
afterAll(() => sandbox[Symbol.asyncDispose]());

const BANK = `
  class Bank {
    sum = 0;
    apply = (amount: number) => (this.sum += amount);
    snapshot = () => this.sum;
    restore = (sum: number) => void (this.sum = sum);
  }
  const command = (random: () => number) => Math.floor(random() * 10);`;

const IN_PARTS = [
  `import { devCluster, type StateMachineInParts } from 'kontiki';
  type Item = [name: string, count: number];`,
  `await using cluster = await devCluster(3, { machine: () => new Inventory(), snapshotCount: 5 });
  for (let i = 0; i < 20; i++) await cluster.propose(['nails', i]);
  await cluster.kill(2);
  await cluster.propose(['screws', 1]);
  console.log(await (await cluster.restart(2)).read(({ items }) => items));`,
] as const;

/** What stands around a program that is shown in part. */
const AROUND: Readonly<Record<string, readonly [before: string, after: string]>> = {
  'inventory.ts': IN_PARTS,
  'checkers.ts': [
    `import { HistoryRecorder, type RegisterInput, type RegisterOutput } from 'kontiki/check';
    const recorder = new HistoryRecorder<RegisterInput, RegisterOutput>();
    recorder.ok(recorder.call(1, { kind: 'read' }), { value: 5 });
    const history = recorder.history();`,
    '',
  ],
  // Its types alone: a hundred seeds take a minute, and the example beside it does the same.
  'simulator.ts': [BANK, ''],
  'fenced.ts': [
    `import { devCluster } from 'kontiki';
    class Orders {
      paid: string[] = [];
      apply = ({ id }: { op: 'paid'; id: string }) => this.paid.push(id);
      snapshot = () => this.paid;
      restore = (paid: string[]) => void (this.paid = paid);
    }
    await using cluster = await devCluster(3, { machine: () => new Orders() });
    const [node, id, order] = [cluster.node(1), 'A-17', {}];
    const gateway = { charge: async (_: object, { fencingToken }: { fencingToken: number; signal: AbortSignal }) =>
      console.log(typeof fencingToken) };`,
    'console.log(await node.read(({ paid }) => paid));',
  ],
  'members.ts': [
    `import { createNode, MemoryNetwork, memoryStorage, memoryTransport } from 'kontiki';
    const network = new MemoryNetwork({ schedule: run => setImmediate(run) });
    const addressOf = (id: number) => ({ [id]: \`10.0.0.\${id}:7000\` });
    const own = () => ({ storage: memoryStorage(), transport: memoryTransport(network) });
    const peers = { ...addressOf(1), ...addressOf(2), ...addressOf(3) };
    const nodes = await Promise.all([1, 2, 3].map(id => createNode({ id, peers, ...own() })));
    const more = [4, 5].map(id => {
      return createNode({ id, peers: { ...peers, ...addressOf(id) }, join: true, ...own() });
    });
    nodes.push(...(await Promise.all(more)));
    const node = nodes[0]!;
    await node.ready;`,
    `console.log(node.members.list().map(({ id }) => id));
    await Promise.all(nodes.map(one => one.close()));`,
  ],
};

/**
 * These programs start two node-cron tasks, and end when one of them skips a run. If a due time falls between the two
 * starts, the first task runs once more, alone.
 */
const NODE_CRON_PROGRAMS = ['cron.ts', 'from-redis-1.ts'];
const NODE_CRON_RUNS = /^(runs\n){1,2}$/;

/** Only for a program whose documentation shows no output, because another release may use its name for another program. */
const PRINTS: Readonly<Record<string, RegExp>> = {
  'counter.ts': /leader: \d \(term \d+\)\ncounter = 1\nkilled \d; counter = 2\nleader: \d, read: 2/,
  'inventory.ts': /Map\(2\) \{ 'nails' => 19, 'screws' => 1 \}/,
  'checkers.ts': /5/,
  'examples/check-history.ts': /illegal/,
  'examples/sim-own-machine.ts': /all replicas agree\.\nGenerousBank: (?!undefined)/,
  'checkers-1.ts': /read/,
  'console-1.js': /^40[13]\n200\n$/,
  'machine/main.js': /^Ada\n$/,
  'seats/main.js': /id: '7A', owner: 'Ada'/,
  'sqlite-2/main.ts': /^/,
  'sqlite-3/main.js': /^/,
  'sqlite-commands-2/main.ts': /^/,
  'sqlite-commands-2/main.js': /^/,
  'sqlite-commands-3/main.js': /^/,
  'checkers-1/main.ts': /read/,
  'console-1/main.js': /^40[13]\n200\n$/,
  'console-route/main.js': /^$/,
  'schedules-3/main.js': /report\/acme/,
  'state-machines-6/main.js': /deposit/,
  'testing-4/main.ts': /^$/,
  'simulator-1/main.ts': /^$/,
  'fenced.ts': /number\n\[ 'A-17' \]/,
  'members.ts': /\[ 1, 3, 4, 5 \]/,
};

/** Most programs are the same in several releases, and run once. */
const seen = new Set<string>();

function isNew(program: [name: string, Program]): boolean {
  const key = JSON.stringify(program);
  return !seen.has(key) && Boolean(seen.add(key));
}

describe.each(sampledInCi(RELEASED, commit => commit === LAST_RELEASE))('of %s', commit => {
  const programs = programsOf(commit);
  const typed = [...programs.keys()].filter(
    name => name.endsWith('.ts') && !name.startsWith('client'),
  );

  test('the types fit', async () => {
    for (const [name, { text }] of programs) {
      const [before, after] = AROUND[name] ?? ['', ''];
      sandbox.write(name, `${before}\n${text}\n${after}`);
    }
    await sandbox.check(typed.filter(name => !name.includes('/nest/')));
  }, 120_000);

  const ending = [...programs].filter(([name, { prints }]) => prints !== '' || PRINTS[name]);
  test.each(ending.filter(isNew))(
    '%s runs to its end',
    async (name, { prints }) => {
      // The README's command sets this variable.
      const env = name.startsWith('readme') ? { KONTIKI_ONE_MACHINE: 'true' } : {};
      const output = await sandbox.start(name, [], env).ended();
      if (NODE_CRON_PROGRAMS.includes(name)) expect(output).toMatch(NODE_CRON_RUNS);
      else if (prints === '') expect(output).toMatch(PRINTS[name]!);
      else expect(output).toBe(prints);
    },
    120_000,
  );
});
