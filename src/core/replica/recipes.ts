// Tells the storages and transports that another thread can recreate from those that a program has wrapped or changed.
// A copy such as `{ ...fileStorage(dir), open }` has the recipe too, but the recipe would leave out its `open`.

const originals = new WeakMap<object, object>();

/** Records a storage or transport whose `recipe` describes it completely. */
export function madeFromRecipe<Kind extends { readonly recipe?: unknown }>(kind: Kind): Kind {
  originals.set(kind, { ...kind });
  return kind;
}

export function followsRecipe(kind: { readonly recipe?: unknown }): boolean {
  const original = originals.get(kind);
  if (original === undefined || !isPlainData(kind.recipe)) return false;
  return Object.entries(original).every(([name, value]) => Reflect.get(kind, name) === value);
}

/** A copy for another thread loses inherited properties, such as the getters of a class. */
function isPlainData(value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return typeof value !== 'function';
  const prototype: object | null = Object.getPrototypeOf(value);
  // Under Jest there are two `Object.prototype`s.
  const inheritsNothing = prototype === null || Object.hasOwn(prototype, 'isPrototypeOf');
  return (inheritsNothing || Array.isArray(value)) && Object.values(value).every(isPlainData);
}
