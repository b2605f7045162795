// Plays a transcript: lines that begin with `>` are commands for a cluster of cores, and below each stands
// what the nodes then did: who, upon what, by which rule of the paper, and what changed.

import type { TraceEvent, TraceState } from '../../../src/core/engine/raft/trace.ts';
import type { LogId, NodeId } from '../../../src/core/engine/raft/types.ts';
import { CoreCluster } from '../../support/core-cluster.ts';

type Command = (cluster: CoreCluster, ids: readonly number[], text: string) => void;

const COMMANDS: Readonly<Record<string, Command>> = {
  campaign: (c, [id]) => c.campaign(id!),
  put: (c, [id], text) => void c.propose(id!, text),
  read: (c, [id]) => void c.read(id!),
  tick: (c, [id, count]) => c.tick(id!, count),
  deliver: (c, ids) => c.deliverAll(m => ids.length === 0 || ids.includes(m.to)),
  separate: (c, ids) => {
    const others = [...c.nodes.keys()].filter(id => !ids.includes(id));
    for (const id of ids) for (const other of others) c.cut(id, other);
  },
  heal: c => c.heal(),
  crash: (c, [id]) => c.crash(id!),
  remove: (c, [id, other]) => void c.change(id!, [{ kind: 'remove', node: other! }]),
};

/** The text with what the nodes do now; equal to what was given if they do what it says. */
export function play(text: string): string {
  const lines: string[] = [];
  let cluster = new CoreCluster([]);
  for (const line of text.split('\n')) {
    if (!/^(>|#|$)/.test(line)) continue;
    if (line === '' && lines.at(-1) === '') continue;
    lines.push(line);
    if (!line.startsWith('>')) continue;
    const [name, ...words] = line.slice(1).trim().split(' ');
    const ids = words.map(Number).filter(Number.isInteger);
    const asks = words.includes('pre-vote');
    if (name === 'cluster') cluster = new CoreCluster(ids, { preVote: asks, checkQuorum: asks });
    else if (COMMANDS[name!] === undefined) throw new Error(`there is no command ${name}`);
    else COMMANDS[name!]!(listening(cluster, lines), ids, words.at(-1)!);
  }
  return lines.join('\n');
}

/** Each node's steps become lines, also those of one that has just been restarted. */
function listening(cluster: CoreCluster, lines: string[]): CoreCluster {
  for (const { raft } of cluster.nodes.values()) {
    raft.listener = event => {
      const told = describe(event);
      if (told !== null) lines.push(told);
    };
  }
  return cluster;
}

/** Null for a step that neither a rule nor a change speaks of. */
function describe({ node, input, from, rules, was, now }: TraceEvent): string | null {
  const why = rules.map(({ rule, note }) => (note === '' ? rule : `${rule} (${note})`));
  const changed = changes(was, now);
  if (changed.length === 0 && (why.length === 0 || input === 'tick')) return null;
  const what = from === 0 ? input : `${input.replace('receive ', '')} from ${from}`;
  const result = changed.length === 0 ? '' : ` => ${changed.join(', ')}`;
  return `  ${node}  ${what.padEnd(22)} ${why.join(', ')}${result}`.trimEnd();
}

function changes(was: TraceState, now: TraceState): string[] {
  const changed: string[] = [];
  const tell = <T>(before: T, after: T, words: (value: T) => string) => {
    if (before !== after) changed.push(words(after));
  };
  tell(was.role, now.role, role => role);
  tell(was.term, now.term, term => `term ${term}`);
  if (now.votedFor !== 0) tell(was.votedFor, now.votedFor, (id: NodeId) => `voted for ${id}`);
  tell(place(was.last), place(now.last), last => `log ends at ${last}`);
  tell(was.commitIndex, now.commitIndex, index => `committed up to ${index}`);
  return changed;
}

/** Term and index, as in the trace. */
function place({ term, index }: LogId): string {
  return `${term}/${index}`;
}
