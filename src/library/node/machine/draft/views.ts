// The proxies through which a command sees the objects, arrays, maps and sets of its state.

import { scanOf } from './array-scans.ts';
import type { Lifetime } from './kept-views.ts';
import { type Keyed, Overlay } from './overlay.ts';

/** The property under which a view gives the object that it stands for. */
export const TARGET: unique symbol = Symbol('target');
/** The property under which a view gives its ViewHost. */
export const HOST: unique symbol = Symbol('host');

/** A loop that removes the first key again and again takes quadratic time through an overlay. */
const SKIPPED_KEYS_MAX = 1_000_000;

export interface ViewHost extends Lifetime {
  /** Whether the attempt is void, however it ends. */
  hasGivenUp: boolean;
  /** Converts a value of the state for the command. */
  view(value: unknown): unknown;
  /** Converts a value of the command for the state. */
  store(value: unknown): unknown;
  /** The object that a view stands for. Any other value is returned as it is. */
  targetOf(value: unknown): unknown;
  onCommit(overlay: Overlay<unknown>): void;
  onAbort(undo: () => void): void;
  /** Ends the attempt, because the command does something that can't be taken back. */
  giveUp(): never;
}

type Key = string | symbol;
type Fields = Record<Key, unknown>;

abstract class Handler {
  protected readonly host: ViewHost;

  constructor(host: ViewHost) {
    this.host = host;
  }

  defineProperty(): never {
    return this.host.giveUp();
  }

  preventExtensions(): never {
    return this.host.giveUp();
  }

  setPrototypeOf(): never {
    return this.host.giveUp();
  }
}

/**
 * The proxy handler for the views of plain objects. One handler serves all objects of a command, because most of them are
 * only read.
 */
export class ObjectHandler extends Handler implements ProxyHandler<Fields> {
  #overlays: Map<Fields, Overlay<Key>> | null = null;

  get(target: Fields, key: Key): unknown {
    if (key === TARGET) return target;
    if (key === HOST) return this.host;
    const overlay = this.#overlays?.get(target);
    if (overlay === undefined) return this.host.view(target[key]);
    return overlay.has(key)
      ? this.host.view(overlay.get(key))
      : Object.getPrototypeOf(target)?.[key];
  }

  has(target: Fields, key: Key): boolean {
    const overlay = this.#overlays?.get(target);
    if (overlay === undefined) return key in target;
    const prototype: object | null = Object.getPrototypeOf(target);
    return overlay.has(key) || (prototype !== null && key in prototype);
  }

  set(target: Fields, key: Key, value: unknown): boolean {
    if (key === '__proto__') this.host.giveUp();
    this.#overlayOf(target).set(key, this.host.store(value));
    return true;
  }

  deleteProperty(target: Fields, key: Key): boolean {
    this.#overlayOf(target).delete(key);
    return true;
  }

  ownKeys(target: Fields): Key[] {
    const overlay = this.#overlays?.get(target);
    if (overlay === undefined) return Reflect.ownKeys(target);
    // An object lists its integer keys first.
    return Reflect.ownKeys(Object.fromEntries(overlay.keys().map(key => [key, 0])));
  }

  getOwnPropertyDescriptor(target: Fields, key: Key): PropertyDescriptor | undefined {
    if (!(this.#overlays?.get(target)?.has(key) ?? Object.hasOwn(target, key))) return undefined;
    return { value: this.get(target, key), writable: true, enumerable: true, configurable: true };
  }

  #overlayOf(target: Fields): Overlay<Key> {
    const known = this.#overlays?.get(target);
    if (known !== undefined) return known;
    const base: Keyed<Key> = {
      has: key => Object.hasOwn(target, key),
      get: key => target[key],
      set: (key, value) => void (target[key] = value),
      delete: key => void delete target[key],
      keys: () => Reflect.ownKeys(target),
    };
    const overlay = new Overlay(base, this.host, isWrittenInPlace(this.host, target));
    (this.#overlays ??= new Map()).set(target, overlay);
    this.host.onCommit(overlay);
    return overlay;
  }
}

/** The proxy handler for the views of arrays. An array is changed at once, and each change is undone at an abort. */
export class ArrayHandler extends Handler implements ProxyHandler<unknown[]> {
  get(target: unknown[], key: Key): unknown {
    if (key === TARGET) return target;
    if (key === HOST) return this.host;
    const value = (target as unknown as Fields)[key];
    if (typeof value !== 'function') return this.host.view(value);
    return this.#method(target, key) ?? scanOf(value, target, this.host) ?? value;
  }

  set(target: unknown[], key: Key, value: unknown): boolean {
    if (key === '__proto__') this.host.giveUp();
    if (key !== 'length') this.#saveElement(target, key);
    else {
      const { length } = target;
      const cut = target.slice(value as number);
      this.host.onAbort(() => {
        target.length = length;
        cut.forEach((element, i) => void (target[length - cut.length + i] = element));
      });
    }
    return Reflect.set(target, key, this.host.store(value));
  }

  deleteProperty(target: unknown[], key: Key): boolean {
    this.#saveElement(target, key);
    return Reflect.deleteProperty(target, key);
  }

  getOwnPropertyDescriptor(target: unknown[], key: Key): PropertyDescriptor | undefined {
    const found = Reflect.getOwnPropertyDescriptor(target, key);
    return found && { ...found, value: this.host.view(found.value) };
  }

  #saveElement(target: unknown[], key: Key): void {
    const { length } = target;
    const before = Reflect.getOwnPropertyDescriptor(target, key);
    this.host.onAbort(() => {
      if (before === undefined) Reflect.deleteProperty(target, key);
      else Reflect.defineProperty(target, key, before);
      target.length = length;
    });
  }

  /** The methods that would otherwise move or compare every element through the proxy. */
  #method(target: unknown[], key: Key): unknown {
    const { host } = this;
    const stored = (values: unknown[]) => values.map(value => host.store(value));
    switch (key) {
      case 'push':
      case 'unshift':
        return (...values: unknown[]) => {
          const at = key === 'push' ? target.length : 0;
          host.onAbort(() => target.splice(at, values.length));
          return target[key](...stored(values));
        };
      case 'pop':
      case 'shift':
        return () => {
          if (target.length === 0) return undefined;
          const value = target[key]();
          host.onAbort(() => target[key === 'pop' ? 'push' : 'unshift'](value));
          return host.view(value);
        };
      case 'splice':
        return (...given: [start: number, count: number, ...values: unknown[]]) => {
          const start = Math.trunc(given[0]) || 0;
          const values = stored(given.slice(2));
          const at =
            start < 0 ? Math.max(0, target.length + start) : Math.min(start, target.length);
          const cut = target.splice(...(given.slice(0, 2) as [number, number]), ...values);
          host.onAbort(() => {
            const rest = target.splice(at).slice(values.length);
            for (const value of cut.concat(rest)) target.push(value);
          });
          return cut.map(value => host.view(value));
        };
      case 'includes':
      case 'indexOf':
      case 'lastIndexOf':
        return (value: unknown, ...from: [number]) => target[key](host.targetOf(value), ...from);
      default:
        return undefined;
    }
  }
}

type Collection = Map<unknown, unknown> | Set<unknown>;

export class CollectionHandler extends Handler implements ProxyHandler<Collection> {
  readonly #overlay: Overlay<unknown>;

  constructor(host: ViewHost, target: Collection) {
    super(host);
    const base = target instanceof Map ? target : keysOf(target);
    this.#overlay = new Overlay(base, host, isWrittenInPlace(host, target));
    host.onCommit(this.#overlay);
  }

  get(target: Collection, key: Key, view: Collection): unknown {
    if (key === TARGET) return target;
    if (key === HOST) return this.host;
    // A generic helper such as isDeepStrictEqual() asks for the type, and would then take the proxy for an empty object.
    if (key === Symbol.toStringTag || key === 'constructor') this.host.hasGivenUp = true;
    if (key === 'size') return target.size + this.#overlay.growth;
    const value = (target as unknown as Fields)[key];
    if (typeof value !== 'function' || key in Object.prototype) return value;
    const name = key !== Symbol.iterator ? key : target instanceof Map ? 'entries' : 'keys';
    const method = this.#method(name, view);
    if (method !== undefined) return method;
    // The other methods of a set, such as union(), change nothing.
    return target instanceof Set ? value.bind(new Set(view)) : this.host.giveUp();
  }

  set(): never {
    return this.host.giveUp();
  }

  #method(name: Key, view: Collection): unknown {
    const { host } = this;
    const overlay = this.#overlay;
    const has = (key: unknown) => overlay.has(host.targetOf(key));
    const get = (key: unknown) => host.view(overlay.get(host.targetOf(key)));
    const set = (key: unknown, value: unknown) => {
      overlay.set(host.store(key), host.store(value));
      return view;
    };
    switch (name) {
      case 'has':
        return has;
      case 'get':
        return get;
      case 'set':
        return set;
      case 'add':
        return (key: unknown) => set(key, key);
      case 'delete':
        return (key: unknown) => overlay.delete(host.targetOf(key));
      case 'clear':
        return () => {
          for (const key of overlay.keys()) overlay.delete(key);
        };
      case 'getOrInsert':
      case 'getOrInsertComputed':
        return (key: unknown, value: (key: unknown) => unknown) => {
          if (!has(key)) set(key, name === 'getOrInsert' ? value : value(key));
          return get(key);
        };
      case 'keys':
        return () => this.#keys();
      case 'values':
        return () => this.#keys().map(get);
      case 'entries':
        return () => this.#keys().map(key => [key, get(key)]);
      case 'forEach':
        return (visit: (...given: unknown[]) => void, self?: unknown) => {
          for (const key of this.#keys()) visit.call(self, get(key), key, view);
        };
      default:
        return undefined;
    }
  }

  #keys(): IteratorObject<unknown> {
    if (this.#overlay.skipped > SKIPPED_KEYS_MAX) this.host.giveUp();
    return this.#overlay.keys().map(key => this.host.view(key));
  }
}

/** The state may contain the view of an older entry, which takes writes only during a commit. */
function isWrittenInPlace(host: ViewHost, target: object): boolean {
  return host.isGuarded && (target as Fields)[HOST] === undefined;
}

function keysOf(set: Set<unknown>): Keyed<unknown> {
  return {
    has: key => set.has(key),
    get: key => key,
    set: key => void set.add(key),
    delete: key => void set.delete(key),
    keys: () => set,
  };
}
