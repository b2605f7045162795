// What a sample of an embedded cluster's data holds: written with any build of the library, read with any.

import type { ProposalSink } from '../../../src/core/engine/driver/driver-types.ts';
import type { devCluster } from '../../../src/library/entry/index.ts';

interface Command {
  readonly op: 'add' | 'set';
  readonly key: string;
  readonly value: string;
}

interface Kept {
  readonly texts: Record<string, string>;
  readonly applied: number;
}

/** Counts what it applies, so that a command which is applied twice, or not at all, shows. */
export class Ledger {
  #texts: Record<string, string> = {};
  #applied = 0;

  get kept(): Kept {
    return { texts: this.#texts, applied: this.#applied };
  }

  apply({ op, key, value }: Command): { applied: number; text: string } {
    this.#applied += 1;
    this.#texts[key] = op === 'add' ? (this.#texts[key] ?? '') + value : value;
    return { applied: this.#applied, text: this.#texts[key] };
  }

  snapshot(): Kept {
    return structuredClone(this.kept);
  }

  restore({ texts, applied }: Kept): void {
    this.#texts = structuredClone(texts);
    this.#applied = applied;
  }
}

type Cluster = Awaited<ReturnType<typeof devCluster<Ledger>>>;

export interface LibraryData extends Kept {
  readonly session: number;
  /** What the session's last commands were answered. */
  readonly answers: readonly { readonly number: number; readonly answer: unknown }[];
  /** Null where the build had none. */
  readonly lockToken: number | null;
  readonly map: readonly (readonly [string, unknown])[] | null;
}

export const LIBRARY_SETTINGS = { snapshotCount: 100, trailingEntries: 20 };
const COMMANDS = 250;
const LAST_NUMBERS = [6, 7, 8, 9, 10];

export async function writeLibraryData(cluster: Cluster): Promise<LibraryData> {
  for (let i = 0; i < COMMANDS; i++) {
    await cluster.propose({ op: 'set', key: `key ${i % 50}`, value: `ünï ${i}` });
  }
  const session = await new Promise<number>((resolve, reject) => {
    commandsOf(cluster).openSession(sink(resolve as (id: unknown) => void, reject));
  });
  for (let number = 1; number <= 10; number++) await addInSession(cluster, session, number);
  const coordination = await writeCoordination(cluster);
  const answers = await repeatSession(cluster, session);
  return { ...(await cluster.read(ledger => ledger.kept)), session, answers, ...coordination };
}

/** Sends the last commands of a session again, as a client does that missed the answers. */
export async function repeatSession(cluster: Cluster, session: number) {
  const answers = [];
  for (const number of LAST_NUMBERS) {
    answers.push({ number, answer: await addInSession(cluster, session, number) });
  }
  return answers;
}

function addInSession(cluster: Cluster, session: number, number: number): Promise<unknown> {
  const command: Command = { op: 'add', key: 'in a session', value: `${number},` };
  const data = new TextEncoder().encode(JSON.stringify(command));
  return new Promise((resolve, reject) => {
    commandsOf(cluster).proposeInSession(session, number, data, sink(resolve, reject));
  });
}

async function writeCoordination(cluster: Cluster) {
  const node = cluster.nodes[0]!;
  if (typeof node.lock !== 'function') return { lockToken: null, map: null };
  const lock = await node.lock('nightly report');
  await lock.release();
  const map = node.map<unknown>('settings');
  await map.set('limit', 12);
  await map.set('ünï', { nested: [1, 'two'] });
  return { lockToken: lock.token, map: await map.entries() };
}

/** Older builds have typed answers at the driver itself. */
function commandsOf(cluster: Cluster): Cluster['nodes'][number]['commands'] {
  const leader = cluster.nodes.find(node => node.isLeader) ?? cluster.nodes[0]!;
  return leader.commands ?? leader.driver;
}

function sink(resolve: (answer: unknown) => void, failed: (error: Error) => void): ProposalSink {
  return { applied: resolve, failed };
}
