// Kontiki's state machine in part 3: put, append and get of strings.

import { MemoryMachine } from './memory-machine.ts';

export type KvCommand = readonly [operation: 'put' | 'append', key: string, value: string];

export function encodeKvCommand(command: KvCommand): Uint8Array {
  return Buffer.from(JSON.stringify(command));
}

export class KvMachine extends MemoryMachine<[string, string][]> {
  #values = new Map<string, string>();

  /** Returns '' for a key that was never written. */
  get(key: string): string {
    return this.#values.get(key) ?? '';
  }

  protected execute(_index: number, command: string): void {
    const [operation, key, value] = JSON.parse(command) as KvCommand;
    this.#values.set(key, operation === 'put' ? value : this.get(key) + value);
  }

  protected saveState(): [string, string][] {
    return [...this.#values];
  }

  protected loadState(state: [string, string][]): void {
    this.#values = new Map(state);
  }
}
