// Estimates how long a state takes to encode, by sampling it instead of traversing all of it.

const CHARACTERS_PER_MS = 100_000;
const VALUES_PER_MS = 2000;
/** The number of elements sampled per collection, and the budget of values to visit in total. */
const SAMPLE = 32;
const VISITS_MAX = 4096;

export function encodingMs(state: unknown): number {
  return estimateMs(state, VISITS_MAX, new Set());
}

function estimateMs(value: unknown, visits: number, seen: Set<object>): number {
  const own = 1 / VALUES_PER_MS;
  if (typeof value === 'string') return own + value.length / CHARACTERS_PER_MS;
  if (ArrayBuffer.isView(value)) return own + value.byteLength / CHARACTERS_PER_MS;
  if (typeof value !== 'object' || value === null || seen.has(value)) return own;
  seen.add(value);
  const [size, elements] = contentOf(value);
  const sample = firstOf(elements, Math.min(SAMPLE, Math.floor(visits)));
  if (sample.length === 0) return own * (1 + size);
  const weights = sample.map(one => estimateMs(one, visits / Math.max(2, sample.length), seen));
  return own + (size * weights.reduce((sum, ms) => sum + ms)) / sample.length;
}

function contentOf(value: object): [size: number, elements: Iterable<unknown>] {
  if (value instanceof Map || value instanceof Set) return [value.size, value];
  const elements = Array.isArray(value) ? value : Object.values(value);
  return [elements.length, elements];
}

function firstOf(elements: Iterable<unknown>, count: number): unknown[] {
  const first: unknown[] = [];
  for (const element of elements) {
    if (first.length === count) break;
    first.push(element);
  }
  return first;
}
