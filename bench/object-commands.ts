// The processor time of one command of an objectMachine(), on its proxies and on the plain state: node bench/object-commands.ts

import { runOnDraft } from '../src/library/node/machine/draft/draft.ts';

const SIZE = 100_000;
const ids = Array.from({ length: SIZE }, (_, id) => id);
const create = () => ({
  count: 0,
  accounts: new Map(ids.map(id => [id, { cents: 100 }])),
  queue: ids.slice(0, 1000).map(id => ({ id })),
});
type State = ReturnType<typeof create>;

const COMMANDS: Record<string, (state: State, n: number) => unknown> = {
  'raise a counter': state => ++state.count,
  'a transfer among 100,000 accounts': ({ accounts }, n) => {
    accounts.get(n % SIZE)!.cents -= 1;
    accounts.get((7 * n) % SIZE)!.cents += 1;
  },
  'push and shift in a queue of 1,000': ({ queue }, id) => queue.push({ id }) && queue.shift(),
  'search all of that queue': ({ queue }) => queue.find(({ id }) => id < 0),
};

function microseconds(run: (n: number) => unknown): string {
  const rounds = Array.from({ length: 5 }, () => {
    const start = performance.now();
    const used = process.cpuUsage();
    let n = 0;
    while (performance.now() - start < 200) for (let i = 0; i < 100; i++) run(n++);
    return process.cpuUsage(used).user / n;
  });
  return rounds.sort((a, b) => a - b)[2]!.toFixed(2);
}

for (const [name, command] of Object.entries(COMMANDS)) {
  const state = create();
  const plain = microseconds(n => command(state, n));
  const guarded = microseconds(n => runOnDraft(state, on => command(on, n)));
  console.log(`${name}: ${guarded} µs, and ${plain} µs on the plain state`);
}
