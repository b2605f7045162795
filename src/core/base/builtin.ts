// Access to Node's own implementation of a deterministic function, from code that must also load in a browser.

interface Runtime {
  readonly process?: { getBuiltinModule?(name: string): unknown };
}

/** Loads one of Node's built-in modules. Undefined in a runtime without them. */
export function builtinModule<T>(name: 'node:path' | 'node:crypto' | 'node:buffer'): T | undefined {
  return (globalThis as Runtime).process?.getBuiltinModule?.(name) as T | undefined;
}
