// A build's `kontiki/drizzle` on the benchmark's copy of Drizzle. An application has one copy, and two are slower.

import { registerHooks } from 'node:module';
import { join } from 'node:path';

registerHooks({
  resolve: (name, context, next) =>
    next(
      name,
      name.startsWith('drizzle-orm') ? { ...context, parentURL: import.meta.url } : context,
    ),
});

/** @param library The path of a build's `dist/node/index.js`. */
export function ownDrizzleOf(library) {
  return import(join(library, '../../sqlite/drizzle.js'));
}
