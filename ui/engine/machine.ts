// The state machine of the playground: a few keys, put and append, as in the course's lab. Repeats of
// a client's command are recognized by the same table of sessions that production nodes use.

import { SessionTable } from '../../src/core/engine/driver/apply/sessions.ts';
import type { Entry } from '../../src/core/engine/raft/types.ts';

const SESSIONS_MAX = 100;
const decoder = new TextDecoder();
const encoder = new TextEncoder();

export function bytesOf(text: string): Uint8Array {
  return encoder.encode(text);
}

export function textOf(bytes: Uint8Array): string {
  return decoder.decode(bytes);
}

export class KeyMachine {
  #keys = new Map<string, string>();
  #sessions = new SessionTable(SESSIONS_MAX);
  readonly #records = new Map<string, Uint8Array>();
  /** The last entry that it holds the effects of. */
  #index = 0;

  /** What the client is told. */
  apply(entry: Entry): string {
    const answer = this.#apply(entry);
    this.#index = entry.index;
    const changes = new Map<string, Uint8Array | null>();
    this.#sessions.takeChanges(changes);
    for (const [name, bytes] of changes) {
      if (bytes === null) this.#records.delete(name);
      else this.#records.set(name, bytes);
    }
    return answer;
  }

  get index(): number {
    return this.#index;
  }

  get(key: string): string {
    return this.#keys.get(key) ?? '';
  }

  get text(): string {
    return [...this.#keys].map(([key, value]) => `${key}=${value}`).join(' ');
  }

  snapshot(): Uint8Array {
    const records = [...this.#records].map(([name, bytes]) => [name, [...bytes]]);
    return bytesOf(JSON.stringify({ keys: [...this.#keys], records }));
  }

  /** `index`: up to which entry the snapshot goes. */
  restore(bytes: Uint8Array, index: number): void {
    this.#index = index;
    const { keys, records } = JSON.parse(textOf(bytes)) as {
      keys: [string, string][];
      records: [string, number[]][];
    };
    this.#keys = new Map(keys);
    this.#records.clear();
    for (const [name, numbers] of records) this.#records.set(name, Uint8Array.from(numbers));
    this.#sessions = new SessionTable(SESSIONS_MAX);
    this.#sessions.load(this.#records);
  }

  #apply(entry: Entry): string {
    if (entry.kind === 'openSession') this.#sessions.open(entry.index);
    if (entry.kind !== 'command') return '';
    if (entry.session === 0) return this.#run(textOf(entry.data));
    const slot = this.#sessions.admit(entry);
    if (typeof slot === 'string') return slot;
    if (slot.index === entry.index) slot.reply = bytesOf(this.#run(textOf(entry.data)));
    return textOf(slot.reply!);
  }

  #run(command: string): string {
    const [, key = '', append, value = ''] = /^([^=+]*)(\+?)=(.*)$/.exec(command) ?? [];
    if (key === '') return '';
    const result = append === '+' ? this.get(key) + value : value;
    this.#keys.set(key, result);
    return result;
  }
}
