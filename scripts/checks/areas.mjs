// The areas of the source, from which the groups of long tests and the parts of the proof compose their inputs.

/** @param {string} folders separated by spaces */
export const src = folders => folders.split(' ').map(folder => `src/${folder}/`);

/** What the library and the server share. */
export const REPLICA = src('base raft members wire storage transport tls replica');
export const LIBRARY = src('node sqlite instances stores entry coordination health frameworks');
export const SERVER = src('etcd kv api grpc cli client console coordination health');
export const BUILD = ['scripts/build.mjs', 'scripts/package/', 'tsconfig', 'proto/'];
export const MANUAL = ['docs/', 'README', 'examples/'];
