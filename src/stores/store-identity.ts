// The place of a built-in store's data. joinCluster() uses it to keep processes with different stores apart.

/** A registered symbol, so that a copy of the store or of this package has the identity too. */
const KEY = Symbol.for('kontiki.storeIdentity');

export function withIdentity<Store extends object>(
  store: Store,
  identity: () => string | undefined,
): Store {
  return Object.assign(store, { [KEY]: identity });
}

/** Undefined for a store of the application's own. The result may contain a password. */
export function identityOf(store: object): string | undefined {
  return (store as { [KEY]?: () => string | undefined })[KEY]?.();
}
