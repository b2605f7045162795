/**
 * The source of an entry point, by its name in `dist`. The package's index keeps the path with which it was released.
 *
 * @param {string} entry such as `sqlite/index`
 * @returns {string} relative to `src`, without an extension
 */
export function sourceOf(entry) {
  return entry === 'node/index' ? 'entry/index' : entry;
}
