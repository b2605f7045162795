import { invalid } from '../../core/base/check-options.ts';

/**
 * Always throws. Without it, a preloaded file would fail with a missing export, and a user who then removes the import would
 * serve the outdated database file.
 *
 * @deprecated Move the application to `kontiki run` (docs/operate/from-preload.md).
 */
export function replicateSqliteFile(_options?: unknown): never {
  throw invalid(
    "replicateSqliteFile() was removed in 0.13, and this call has changed no data. Do not just remove it: the application would then serve its old SQLite file, without the cluster's writes. Go back to 0.12, save a backup, stop all nodes, and move the data to `kontiki run` (docs/operate/from-preload.md).",
  );
}
