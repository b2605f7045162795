// Records a scenario in the format that the playground reads (ui/engine/lab-lines.ts): one line for each delivered
// message, change of a server's state, change of the partitions, or print.

import type { LabLine } from '../../ui/engine/lab-lines.ts';
import type { Cluster } from './cluster.ts';
import { type Failure, FIRST_CLIENT, indexesNamed, serverName } from './failure.ts';
import type { Packet } from './network.ts';
import type { ServerView } from './server.ts';

/** Below the number of steps that the playground reads. */
const LINES_MAX = 90_000;
const PRINT_LENGTH_MAX = 300;
/** Longer than the label of any client's operation. */
const COMMAND_LENGTH_MAX = 200;

type Entry = readonly [term: number, command: string];

export class Recorder {
  readonly #cluster: Cluster;
  readonly #lines: string[] = [];
  /** The whole log and the other fields of each server, as the lines so far show them. */
  readonly #logs: Entry[][] = [];
  readonly #states: string[] = [];
  /** Replaces the entries that a server has only in its snapshot. */
  readonly #committed: Entry[] = [];
  readonly #prints = new Map<number, string>();
  #delivered: { readonly packet: Packet; readonly sentMs: number } | null = null;
  #cuts = '';

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    cluster.observer = () => this.#observe();
    cluster.network.onDelivery = (packet, sentMs) => {
      this.#delivered = { packet, sentMs };
    };
  }

  print(server: number, text: string): void {
    // The playground shows only servers, so the prints of clients go into the lines of the first one.
    const [id, prefix] = server < FIRST_CLIENT ? [server, ''] : [0, `${serverName(server)}: `];
    const all = `${this.#prints.get(id) ?? ''} · ${prefix}${text}`;
    this.#prints.set(id, all.slice(0, PRINT_LENGTH_MAX));
  }

  text(failure: Failure | null, describe: (failure: Failure) => string): string {
    this.#observe();
    const verdict = failure && {
      violation: describe(failure),
      operations: failure.operations,
      indexes: indexesNamed(failure),
    };
    const last = verdict === null ? [] : [JSON.stringify(verdict)];
    return `${[...this.#lines, ...last].join('\n')}\n`;
  }

  #observe(): void {
    if (this.#lines.length >= LINES_MAX) return;
    for (const id of this.#cluster.ids) this.#observeServer(id);
    this.#delivered = null;
    this.#prints.clear();
  }

  #observeServer(id: number): void {
    const { ids, network, nowMs } = this.#cluster;
    const view = this.#cluster.server(id).view();
    const state = view === null ? ({ role: 'down' } as const) : stateOf(view);
    const log = view === null ? null : this.#logChange(id, view);
    const cuts = ids.flatMap(a =>
      ids.filter(b => !network.reaches(a, b)).map(b => [a, b] as const),
    );
    const hasNewCuts = cuts.join(' ') !== this.#cuts;
    const { packet, sentMs = 0 } = this.#delivered?.packet.to === id ? this.#delivered : {};
    const prints = this.#prints.get(id) ?? '';
    const isChanged = JSON.stringify(state) !== this.#states[id] || log !== null;
    if (!isChanged && !hasNewCuts && packet === undefined && prints === '') return;
    [this.#states[id], this.#cuts] = [JSON.stringify(state), cuts.join(' ')];
    const cause = packet === undefined ? '' : ` ← ${serverName(packet.from)} ${packet.kind}`;
    const line: LabLine = {
      lab: 1,
      at: nowMs,
      server: id,
      text: serverName(id) + cause + prints + (hasNewCuts ? ` · ${this.#groups()}` : ''),
      ...state,
      ...(log && { log }),
      ...(hasNewCuts && { cuts }),
      ...(packet && { message: messageOf(packet, sentMs) }),
    };
    this.#lines.push(JSON.stringify(line));
  }

  /** Returns the groups of servers that reach each other, such as `S0 S2 | S1`. */
  #groups(): string {
    const { ids, network } = this.#cluster;
    const groups = ids.map(a => ids.filter(b => network.reaches(a, b)).map(serverName));
    return [...new Set(groups.map(group => group.join(' ')))].join(' | ');
  }

  #logChange(id: number, view: ServerView): LabLine['log'] | null {
    const known = this.#logs[id];
    const log = Array.from({ length: view.lastIndex }, (_, i): Entry => {
      if (i < view.snapshotIndex) return this.#committed[i] ?? known?.[i] ?? [0, ''];
      const { term, command } = view.entryAt(i + 1);
      return [term, shownCommand(this.#cluster.labelOf(command))];
    });
    this.#committed.push(...log.slice(this.#committed.length, view.commitIndex));
    this.#logs[id] = log;
    const differs = ([term, command]: Entry, i: number): boolean =>
      known?.[i]?.[0] !== term || known[i][1] !== command;
    const first = log.findIndex(differs);
    if (first === -1 && log.length === known?.length) return null;
    const same = first === -1 ? log.length : first;
    return { from: same + 1, entries: log.slice(same) };
  }
}

/** The scenarios of part 2 pad their commands with dots. */
function shownCommand(label: string): string {
  const text = label.slice(0, COMMAND_LENGTH_MAX + 1).replace(/\.+$/, '');
  return text.length > COMMAND_LENGTH_MAX ? `${text.slice(0, -1)}…` : text;
}

function stateOf({ role, term, votedFor, commitIndex, lastApplied }: ServerView) {
  return { role, term, vote: votedFor, commit: commitIndex, applied: lastApplied };
}

function messageOf(packet: Packet, sentAt: number): NonNullable<LabLine['message']> {
  const { from, kind, granted, entries } = packet;
  return { from, sentAt, kind, granted, entries };
}
