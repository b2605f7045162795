// The place of a built-in store's data. joinCluster() uses it to keep processes with different stores apart.

/** A registered symbol, so that a copy of the store or of this package has the identity too. */
const KEY = Symbol.for('kontiki.storeIdentity');

const LOAD_KEY = Symbol.for('kontiki.load');

export function withIdentity<Store extends { load: unknown; loadJournal?: object }>(
  store: Store,
  identity: () => string | undefined,
): Store {
  Object.assign(store.loadJournal ?? {}, { [LOAD_KEY]: store.load });
  return Object.assign(store, { [KEY]: identity });
}

/**
 * A text that identifies the place of a built-in store. Undefined for a store of the application's own. The result may
 * contain a password.
 */
export function identityOf(store: object): string | undefined {
  return (store as { [KEY]?: () => string | undefined })[KEY]?.();
}

/** The load() of the built-in store that this loadJournal() belongs to; undefined for the application's own. */
export function builtInLoadOf(loadJournal: object): unknown {
  return Reflect.get(loadJournal, LOAD_KEY);
}
