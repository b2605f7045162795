// The model of a replica: what each committed entry does, computed in one pass without snapshots, batches or restarts.

import assert from 'node:assert/strict';
import { SESSION_WINDOW } from '../../../src/core/engine/driver/apply/sessions.ts';
import type { Entry, LogIndex } from '../../../src/core/engine/raft/types.ts';

export const SESSIONS_MAX = 3;

type Effect = { readonly result: unknown } | { readonly code: string };

export class Model {
  readonly commands: string[] = [];
  /** By the text of a command. Each attempt has its own text, also a retry. */
  readonly effects = new Map<string, Effect & { readonly index: LogIndex }>();
  readonly #log: Entry[] = [];
  /** For each index, the number of commands and of sessions after it. */
  readonly #sizes = [{ commands: 0, sessions: 0 }];
  /** The least recently used comes first. */
  #sessions: { readonly id: number; readonly results: Map<number, unknown> }[] = [];

  get commitIndex(): LogIndex {
    return this.#log.length;
  }

  entryAt(index: LogIndex): Entry | undefined {
    return this.#log[index - 1];
  }

  commandsAt(index: LogIndex): string[] {
    return this.commands.slice(0, this.#sizes[index]!.commands);
  }

  sessionsAt(index: LogIndex): number {
    return this.#sizes[index]!.sessions;
  }

  /** Called by each node with each entry that it learns to be committed. */
  commit(entry: Entry): void {
    const known = this.entryAt(entry.index);
    if (known !== undefined) return assert.equal(entry.term, known.term);
    assert.equal(this.#log.push(entry), entry.index);
    const { kind, index, session } = entry;
    if (kind === 'openSession')
      this.#sessions = [...this.#sessions, { id: index + session, results: new Map() }].slice(
        -SESSIONS_MAX,
      );
    if (kind === 'closeSession') this.#sessions = this.#sessions.filter(({ id }) => id !== session);
    if (kind === 'command') {
      const text = Buffer.from(entry.data).toString();
      assert.ok(!this.effects.has(text), `${text} is in the log twice`);
      this.effects.set(text, { index, ...this.#apply(entry, text) });
    }
    this.#sizes.push({ commands: this.commands.length, sessions: this.#sessions.length });
  }

  #apply({ session: id, sequence }: Entry, text: string): Effect {
    const run = () => `${text}#${this.commands.push(text)}`;
    if (id === 0) return { result: run() };
    const session = this.#sessions.find(one => one.id === id);
    if (session === undefined) return { code: 'SESSION_EXPIRED' };
    this.#sessions = [...this.#sessions.filter(one => one !== session), session];
    const { results } = session;
    if (sequence <= Math.max(0, ...results.keys()) - SESSION_WINDOW)
      return { code: 'SEQUENCE_TOO_OLD' };
    if (!results.has(sequence)) results.set(sequence, run());
    return { result: results.get(sequence) };
  }
}
