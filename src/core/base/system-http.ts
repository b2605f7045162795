// Node's HTTP module, loaded without `import`. An import reads all its exports, and the getter of `WebSocket` then loads
// and compiles Node's fetch client, which takes 13 MB of resident memory.

export const http = process.getBuiltinModule('node:http');
