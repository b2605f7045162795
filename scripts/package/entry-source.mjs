/** The module in `src` for each folder of entry points in `dist`, which keep the paths with which they were released. */
const MODULES = {
  raft: 'core/engine/raft',
  node: 'library/node',
  sqlite: 'library/sqlite',
  stores: 'library/stores',
  frameworks: 'library/frameworks',
  app: 'library/app',
  client: 'etcd/client',
  sim: 'verify/sim',
  check: 'verify/check',
  testing: 'verify/testing',
  cli: 'cli',
};

/**
 * The source of an entry point, by its name in `dist`.
 *
 * @param {string} entry such as `sqlite/index`
 * @returns {string} relative to `src`, without an extension
 */
export function sourceOf(entry) {
  if (entry === 'node/index') return 'library/entry/index';
  if (entry === 'node/thread') return 'library/entry/thread';
  return entry.replace(/^[^/]+/, folder => MODULES[folder]);
}
