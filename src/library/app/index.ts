/**
 * What a web application needs around its node: one call for an unedited application, and the parts for your own.
 *
 * @module kontiki/app
 */

export { type ReplicateOptions, replicateSqliteFile } from './preload/replicate.ts';
export { runMigrations } from './run-migrations.ts';
export { clusterErrors } from './serve/cluster-errors.ts';
export { type ServeOptions, serveRequests } from './serve/serve-requests.ts';
