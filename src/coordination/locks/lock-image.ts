// The lock table in a snapshot: the JSON that jsonCodec makes of it, broken into lines that are written one at a time.

const LOCKS_A_LINE = 32;

/** `fields` are the table's fields beside its locks. */
export function* imageLines(
  fields: { readonly clock: number },
  locks: readonly (readonly [name: string, claims: readonly object[]])[],
): Iterable<string> {
  yield `${JSON.stringify(fields).slice(0, -1)},"lines":{"$map":[`;
  for (let i = 0; i < locks.length; i += LOCKS_A_LINE) {
    yield `${i === 0 ? '' : ','}${JSON.stringify(locks.slice(i, i + LOCKS_A_LINE)).slice(1, -1)}`;
  }
  yield ']}}';
}
