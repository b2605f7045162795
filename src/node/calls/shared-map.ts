// A map that all nodes of a service share, without a state machine of one's own: for settings and other
// small things. It is in memory on every node, and goes into each snapshot as a whole.

import type { Signal } from '../../base/abort.ts';
import { onAbort } from '../../base/abort.ts';
import type { CallOptions } from '../../base/call.ts';
import { invalid } from '../../base/check-options.ts';
import { jsonCodec } from '../../base/json-codec.ts';
import type { MapOrder, MapTable } from '../../duties/map-table.ts';
import { encodeCommand, give, type TypedDriver } from './typed-driver.ts';

export interface MapEntry<T> {
  readonly key: string;
  /** Undefined once the key is deleted. */
  readonly value: T | undefined;
}

/** What a map needs of its node. */
export interface MapHost {
  readonly table: MapTable;
  readonly commands: TypedDriver;
  read<R>(query: () => R, options: CallOptions): Promise<R>;
}

const encoder = new TextEncoder();
const decoder = new TextDecoder();

/** Values are plain data, as commands are; each reader gets a copy of its own. */
export class SharedMap<T> {
  readonly #host: MapHost;
  readonly #name: string;

  constructor(host: MapHost, name: string) {
    if (typeof name !== 'string' || name === '') throw invalid('a map needs a name.');
    this.#host = host;
    this.#name = name;
  }

  /** Linearizable: sees every change whose promise has resolved, on any node, before this call. */
  async get(key: string, options: CallOptions = {}): Promise<T | undefined> {
    const { table } = this.#host;
    const at = this.#at(key);
    return valueIn<T>(await this.#host.read(() => table.get(at.map, at.key), options));
  }

  /** All entries at one point in time; linearizable as well. */
  async entries(options: CallOptions = {}): Promise<[key: string, value: T][]> {
    const { table } = this.#host;
    const entries = await this.#host.read(() => table.entries(this.#name), options);
    return entries.map(([key, text]) => [key, valueIn<T>(text) as T]);
  }

  async set(key: string, value: T, options: CallOptions = {}): Promise<void> {
    await this.#order({ ...this.#at(key), ...textOf(value) }, options);
  }

  async delete(key: string, options: CallOptions = {}): Promise<void> {
    await this.#order(this.#at(key), options);
  }

  /**
   * Sets the value only if the present one is still `expected`, as get() gave it; undefined: if there is
   * none. Resolves to whether it was.
   */
  compareAndSet(
    key: string,
    expected: T | undefined,
    value: T | undefined,
    options: CallOptions = {},
  ): Promise<boolean> {
    const { text = null } = textOf(expected);
    return this.#order({ ...this.#at(key), ...textOf(value), expected: text }, options);
  }

  /**
   * Gives what is there, then each change on its way into this node. A reader that is slower than the changes
   * gets the newest value of each key. Ends with the signal, and with the node.
   */
  async *watch(options: { readonly signal?: Signal } = {}): AsyncGenerator<MapEntry<T>, void> {
    const { table } = this.#host;
    const news = new News(table, this.#name);
    const forget = onAbort(options.signal, () => news.ended(null));
    try {
      for (let key = await news.next(); key !== null; key = await news.next()) {
        yield { key, value: valueIn<T>(table.get(this.#name, key)) };
      }
    } finally {
      forget();
      news.close();
    }
  }

  #at(key: string): MapOrder {
    if (typeof key !== 'string') throw invalid('the key of a map is a text.');
    return { map: this.#name, key };
  }

  #order(order: MapOrder, options: CallOptions): Promise<boolean> {
    return give(this.#host.commands, { kind: 'map', order }, options);
  }
}

/** The keys of a map that a reader has not seen since they changed. */
class News {
  readonly close: () => void;
  readonly #keys: Set<string>;
  /** Those that the reader knows a value of. */
  readonly #known = new Set<string>();
  #isOver = false;
  #error: unknown = null;
  #wake: () => void = () => {};

  constructor(table: MapTable, name: string) {
    const all = () => table.entries(name).map(([key]) => key);
    this.#keys = new Set(all());
    const changed = (map: string | null, key: string) => {
      if (map === name) this.#add([key]);
      else if (map === null) this.#add([...this.#known, ...all()]);
    };
    this.close = table.listen({ changed, ended: error => this.ended(error) });
  }

  ended(error: unknown): void {
    this.#isOver = true;
    this.#error = error;
    this.#wake();
  }

  /** Null at the end. */
  async next(): Promise<string | null> {
    while (!this.#isOver && this.#keys.size === 0) {
      await new Promise<void>(resolve => {
        this.#wake = resolve;
      });
    }
    if (this.#error !== null) throw this.#error;
    if (this.#isOver) return null;
    const [key] = this.#keys;
    this.#keys.delete(key!);
    this.#known.add(key!);
    return key!;
  }

  #add(keys: readonly string[]): void {
    for (const key of keys) this.#keys.add(key);
    this.#wake();
  }
}

function textOf(value: unknown): { readonly text?: string } {
  return value === undefined ? {} : { text: decoder.decode(encodeCommand(value, jsonCodec)) };
}

function valueIn<T>(text: string | undefined): T | undefined {
  return text === undefined ? undefined : (jsonCodec.decode(encoder.encode(text)) as T);
}
