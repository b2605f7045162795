// The methods of an array's view that visit each element. They run on the array itself, because a built-in method that runs
// on a proxy turns each index into a string, and calls a trap for it. The caller still gets only views of the elements.

interface Host {
  view(value: unknown): unknown;
  targetOf(value: unknown): unknown;
}

type Method = (this: unknown, ...given: unknown[]) => unknown;

const { find, findLast, filter, findIndex, findLastIndex, some, every, map, forEach } =
  Array.prototype;
/** The methods with a callback, by what they return: an element, a list of elements, or something else. */
const RESULTS = new Map<unknown, 'element' | 'elements' | 'other'>([
  [find, 'element'],
  [findLast, 'element'],
  [filter, 'elements'],
  [findIndex, 'other'],
  [findLastIndex, 'other'],
  [some, 'other'],
  [every, 'other'],
  [map, 'other'],
  [forEach, 'other'],
]);

/** The replacement for a built-in method of the view of `target`; undefined if it has none. */
export function scanOf(builtIn: unknown, target: unknown[], host: Host): Method | undefined {
  const method = builtIn as Method;
  const kind = RESULTS.get(builtIn);
  if (kind === undefined) return undefined;
  return function (...given) {
    const [callback, self] = given;
    if (host.targetOf(this) !== target || this === target || typeof callback !== 'function')
      return method.apply(this, given);
    const result = method.call(target, (element: unknown, index: number) =>
      callback.call(self, host.view(element), index, this),
    );
    if (kind === 'other') return result;
    return kind === 'element'
      ? host.view(result)
      : (result as unknown[]).map(one => host.view(one));
  };
}
