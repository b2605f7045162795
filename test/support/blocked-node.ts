// A process that embeds a node and has its event loop blocked. Started by test/library/thread.proof.test.ts.

import { createNode, fileStorage, tcpTransport } from '../../src/library/entry/index.ts';

export interface BlockedSettings {
  readonly id: number;
  readonly peers: Readonly<Record<number, string>>;
  readonly dir: string;
  readonly hasThread: boolean;
}

export type BlockedOrder =
  | { readonly do: 'tell' }
  | { readonly do: 'hand-over'; readonly to: number }
  /** Writes when it is over. */
  | { readonly do: 'block'; readonly ms: number };

export interface BlockedNews {
  readonly leader: number;
  readonly term: number;
  readonly isLeader: boolean;
  /** What this process has written after it was blocked. */
  readonly written: number;
}

const { id, peers, dir, hasThread } = JSON.parse(process.argv[2]!) as BlockedSettings;
const node = await createNode({
  id,
  peers,
  storage: fileStorage(dir),
  transport: tcpTransport(),
  heartbeatMs: 50,
  electionMs: 400,
  thread: hasThread && new URL('./thread.js', import.meta.url),
  logger: { error: text => console.error(id, text) },
});
const map = node.map<number>('written');
let written = 0;

function tell(): void {
  const { leader, isLeader } = node;
  const news = { leader, isLeader, term: node.report().raft.currentTerm, written };
  process.send?.(news satisfies BlockedNews);
}

process.on('message', async (order: BlockedOrder) => {
  if (order.do === 'hand-over') return node.transferLeadership(order.to).catch(() => {});
  if (order.do === 'tell') return tell();
  const until = performance.now() + order.ms;
  while (performance.now() < until);
  // Before anything that came meanwhile was heard.
  tell();
  await map.set(`${id}`, written + 1);
  written += 1;
});
// What is sent to a process that does not listen yet can be lost.
tell();
