/**
 * The requests, probes, migrations and shutdown of a web application with a node.
 *
 * @module kontiki/app
 */

export { runMigrations } from './run-migrations.ts';
export { clusterErrors } from './serve/cluster-errors.ts';
export { type ServeOptions, serveRequests } from './serve/serve-requests.ts';
