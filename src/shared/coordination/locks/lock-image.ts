// Serializes the lock table for a snapshot, as jsonCodec would, but in lines that can be written one at a time.

const LOCKS_PER_LINE = 32;

/**
 * Yields the lock table as JSON for a snapshot, in pieces.
 * @param fields The table's fields other than its locks.
 */
export function* imageLines(
  fields: { readonly clock: number },
  locks: readonly (readonly [name: string, claims: readonly object[]])[],
): Iterable<string> {
  yield `${JSON.stringify(fields).slice(0, -1)},"lines":{"$map":[`;
  for (let i = 0; i < locks.length; i += LOCKS_PER_LINE) {
    yield `${i === 0 ? '' : ','}${JSON.stringify(locks.slice(i, i + LOCKS_PER_LINE)).slice(1, -1)}`;
  }
  yield ']}}';
}
