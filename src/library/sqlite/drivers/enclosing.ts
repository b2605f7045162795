// Finds the transaction in whose callback a call is made.

import { AsyncLocalStorage } from 'node:async_hooks';
import { nodeOf, type Scope, type SqlNode } from './sql-client.ts';

/** The transaction whose callback has made the current call. */
export interface Enclosing {
  readonly cluster: () => number;
  scope: Scope | null;
}

export const enclosing: AsyncLocalStorage<Enclosing | undefined> = new AsyncLocalStorage();

export function openScopeOf(source: SqlNode): Scope | null {
  const { cluster, scope } = enclosing.getStore() ?? {};
  return scope?.isOpen && cluster!() === nodeOf(source).cluster ? scope : null;
}
