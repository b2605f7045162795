// Runs a command on a view of its state, so that a command that throws leaves the state as it was (docs/adr/0014).

import { isApplyBug } from '../../formats/reply.ts';
import { RUN_DIRECTLY } from '../../interfaces/command-context.ts';
import { checkLateChange, isKeptWriteError, keptWriteError, runAs } from './kept-views.ts';
import type { Overlay } from './overlay.ts';
import {
  ArrayHandler,
  CollectionHandler,
  HOST,
  ObjectHandler,
  TARGET,
  type ViewHost,
} from './views.ts';

type Fields = Record<string | symbol, unknown>;

/**
 * Runs a command on a view of the state, so that its changes can be discarded. Returns the command's result, or throws its
 * error with the state unchanged. Throws RUN_DIRECTLY, also with the state unchanged, if the view may be the cause of the
 * failure.
 *
 * @param isGuarded Selects the rules of kept-views.ts.
 */
export function runOnDraft<State extends object>(
  state: State,
  command: (state: State) => unknown,
  isGuarded = true,
): unknown {
  const draft = new Draft(isGuarded);
  const clone = Reflect.get(globalThis, 'structuredClone') as (...given: unknown[]) => unknown;
  // structuredClone() refuses a proxy without calling any trap, so it gets a copy of what the command sees.
  Reflect.set(globalThis, 'structuredClone', (value: unknown, options: unknown) => {
    try {
      return clone(copyOf(value, new Map()), options);
    } catch (error) {
      draft.hasGivenUp = true;
      throw error;
    }
  });
  try {
    const result = runAs(isGuarded ? 'draft' : 'unguarded', () =>
      command(draft.view(state) as State),
    );
    return runAs('unguarded', () => draft.commit(result));
  } catch (error) {
    runAs('unguarded', () => draft.abort());
    if (isKeptWriteError(error)) throw error;
    throw draft.hasGivenUp || isOfView(error) ? RUN_DIRECTLY : error;
  } finally {
    draft.end();
    Reflect.set(globalThis, 'structuredClone', clone);
  }
}

/** Native functions refuse a proxy with a TypeError, and V8's serializer with an error that only its message identifies. */
function isOfView(error: unknown): boolean {
  const message = (error as Error | null)?.message;
  return (
    isApplyBug(error) || (typeof message === 'string' && message.endsWith('could not be cloned.'))
  );
}

/** Copies the objects, arrays, maps and sets of a value, which may be views. */
function copyOf(value: unknown, copies: Map<object, object>): unknown {
  if (!isObject(value)) return value;
  if (copies.has(value)) return copies.get(value);
  const prototype: unknown = Object.getPrototypeOf(value);
  const inner = (part: unknown) => copyOf(part, copies);
  if (prototype === Map.prototype) {
    const copy = new Map();
    copies.set(value, copy);
    for (const [key, part] of value as typeof copy) copy.set(inner(key), inner(part));
  } else if (prototype === Set.prototype) {
    const copy = new Set();
    copies.set(value, copy);
    for (const key of value as typeof copy) copy.add(inner(key));
  } else if (Array.isArray(value) || prototype === Object.prototype || prototype === null) {
    // Without a prototype, `__proto__` is a key like any other.
    const copy = Array.isArray(value) ? new Array(value.length) : Object.create(null);
    copies.set(value, copy);
    for (const [key, part] of Object.entries(value)) copy[key] = inner(part);
  }
  return copies.get(value) ?? value;
}

class Draft implements ViewHost {
  readonly isGuarded: boolean;
  hasEnded = false;
  hasGivenUp = false;
  /** The view of each object that the command has seen. An object that it has created is its own view. */
  readonly #views = new Map<object, object>();
  /** The frozen objects by their views, which are copies. */
  #frozen: Map<unknown, object> | null = null;
  /** The objects that the command has created and put into the state. They may contain views. */
  readonly #created: object[] = [];
  readonly #overlays: Overlay<unknown>[] = [];
  readonly #undos: (() => void)[] = [];
  readonly #objectHandler = new ObjectHandler(this);

  constructor(isGuarded: boolean) {
    this.isGuarded = isGuarded;
  }

  view(value: unknown): unknown {
    if (!isObject(value)) return value;
    let view = this.#views.get(value);
    if (view === undefined) this.#views.set(value, (view = this.#createView(value)));
    return view;
  }

  store(value: unknown): unknown {
    const target = this.targetOf(value);
    if (isObject(target) && !this.#views.has(target)) {
      this.#views.set(target, target);
      if (!this.hasEnded) this.#created.push(target);
    }
    return target;
  }

  targetOf(value: unknown): unknown {
    return isObject(value)
      ? ((value as Fields)[TARGET] ?? this.#frozen?.get(value) ?? value)
      : value;
  }

  onCommit(overlay: Overlay<unknown>): void {
    if (!this.hasEnded) this.#overlays.push(overlay);
  }

  onAbort(undo: () => void): void {
    if (!this.hasEnded) this.#undos.push(undo);
  }

  giveUp(): never {
    if (this.hasEnded) checkLateChange(this);
    this.hasGivenUp = true;
    throw RUN_DIRECTLY;
  }

  /** Returns the result without views. */
  commit(result: unknown): unknown {
    if (this.#overlays.some(overlay => overlay.hasConflict)) throw keptWriteError();
    // The command may have caught the error.
    if (this.hasGivenUp) this.giveUp();
    const seen = new Set<object>();
    for (const created of this.#created) this.#withoutViews(created, seen);
    const plain = this.#withoutViews(result, seen);
    for (const overlay of this.#overlays) overlay.commit();
    return plain;
  }

  abort(): void {
    for (const overlay of this.#overlays) overlay.abort();
    for (const undo of this.#undos.reverse()) undo();
  }

  end(): void {
    this.hasEnded = true;
    if (this.isGuarded) for (const overlay of this.#overlays) overlay.release();
  }

  #createView(value: object): object {
    // A kept view in the state. That of an older entry may have a part of the state in its overlay.
    if (((value as Fields)[HOST] as ViewHost | undefined)?.isGuarded)
      return this.view((value as Fields)[TARGET]) as object;
    const prototype: unknown = Object.getPrototypeOf(value);
    if (prototype === Object.prototype || prototype === null)
      return Object.isExtensible(value)
        ? new Proxy(value as Fields, this.#objectHandler)
        : this.#frozenCopy(value, Object.create(prototype));
    if (prototype === Array.prototype)
      return Object.isExtensible(value)
        ? new Proxy(value as unknown[], new ArrayHandler(this))
        : this.#frozenCopy(value, []);
    if (prototype === Map.prototype || prototype === Set.prototype)
      return new Proxy(value as Set<unknown>, new CollectionHandler(this, value as Set<unknown>));
    // Dates and bytes go to native functions, so the command gets them as they are.
    if (value instanceof Date) {
      const time = value.getTime();
      this.onAbort(() => value.setTime(time));
    } else if (ArrayBuffer.isView(value)) {
      const bytes = new Uint8Array(value.buffer, value.byteOffset, value.byteLength);
      const before = bytes.slice();
      this.onAbort(() => bytes.set(before));
    } else return this.#unfollowed(value);
    return value;
  }

  /** For an object that no proxy can follow. A kept view returns it, as a plain object would. */
  #unfollowed(value: object): object {
    return this.hasEnded && this.isGuarded ? value : this.giveUp();
  }

  /** A proxy must return the very values of a frozen object, whose changes would then go unnoticed. */
  #frozenCopy(value: object, copy: object): object {
    if (!Object.isFrozen(value) || Object.hasOwn(value, '__proto__'))
      return this.#unfollowed(value);
    for (const [key, field] of Object.entries(value)) (copy as Fields)[key] = this.view(field);
    (this.#frozen ??= new Map()).set(copy, value);
    return Object.freeze(copy);
  }

  /** Replaces the views within a value that the command has created. */
  #withoutViews(value: unknown, seen: Set<object>): unknown {
    if (!isObject(value)) return value;
    const target = this.targetOf(value);
    if (target !== value || seen.has(value)) return target;
    if (value instanceof Date || ArrayBuffer.isView(value)) return value;
    seen.add(value);
    const plain = (inner: unknown) => this.#withoutViews(inner, seen);
    if (value instanceof Map) {
      const entries = [...value].map(entry => entry.map(plain));
      value.clear();
      for (const [key, inner] of entries) value.set(key, inner);
    } else if (value instanceof Set) {
      const keys = [...value].map(plain);
      value.clear();
      for (const key of keys) value.add(key);
    } else {
      const prototype: unknown = Object.getPrototypeOf(value);
      // An instance of a class may hide a view in a private field.
      if (!Array.isArray(value) && prototype !== Object.prototype && prototype !== null)
        this.giveUp();
      for (const key of Array.isArray(value) ? value.keys() : Object.keys(value)) {
        const inner = (value as Fields)[key];
        const replaced = plain(inner);
        if (isObject(inner) && replaced !== inner && !Reflect.set(value, key, replaced))
          this.giveUp();
      }
    }
    return value;
  }
}

function isObject(value: unknown): value is object {
  return typeof value === 'object' && value !== null;
}
