// Runs a TypeScript file as a worker when the server runs from its sources. Node 20 cannot load TypeScript, and a
// worker does not inherit the loader of a test runner.

import { register } from 'tsx/esm/api';

register();
await import(process.argv[2]);
