// The name of the application's release that has last migrated the database, in a replicated map. A migration first replaces
// the name by a token, so that no start skips the lock after a migration that is in progress or was interrupted.

import { KontikiError, TRANSIENT_CODES } from '../../../../core/base/errors.ts';
import { nodeOf, type SqlNode, warnOn } from '../sql-client.ts';

const MAP = 'kontiki/migrations';
const KEY = 'release';
/** A call may meet an election, which the write lock outlasts. */
const ATTEMPTS = 3;

/** A stored format. `migrating` is the token: the id of the migrating node, and its time. */
type Stored = { readonly release: string } | { readonly migrating: string };

const mapOf = (source: SqlNode) => nodeOf(source).map<Stored>(MAP);

export class MigratedRelease {
  readonly #source: SqlNode;
  readonly #release: string | undefined;
  #token: Stored | undefined;

  constructor(source: SqlNode, release: string | undefined) {
    this.#source = source;
    this.#release = release;
  }

  /** Whether the last migration has finished, and was that of this release. */
  async isCurrent(): Promise<boolean> {
    if (this.#release === undefined) return false;
    const stored = await this.#call(map => map.get(KEY));
    return stored !== undefined && 'release' in stored && stored.release === this.#release;
  }

  /** Call this with the write lock, before the first statement of the migration. */
  async begin(): Promise<void> {
    if (this.#release === undefined) {
      // A migration without a name may change the schema too.
      if (await this.#call(map => map.get(KEY))) await this.#call(map => map.delete(KEY));
      return;
    }
    const node = nodeOf(this.#source);
    const token = { migrating: `${node.id} ${node.inspector.clock.now()}` };
    await this.#call(map => map.set(KEY, token));
    this.#token = token;
  }

  /** Has no effect if a later migration has begun. After a failure the next start takes the lock again, so that is no error. */
  async finish(): Promise<void> {
    const release = this.#release;
    if (release === undefined) return;
    await this.#call(map => map.compareAndSet(KEY, this.#token, { release })).catch(error =>
      warnOn(
        this.#source,
        `the migration has finished, but its release was not recorded, so the next start takes the migration lock again: ${error.message}`,
      ),
    );
  }

  async #call<T>(run: (map: ReturnType<typeof mapOf>) => Promise<T>): Promise<T> {
    for (let attempt = 1; ; attempt++) {
      try {
        return await run(mapOf(this.#source));
      } catch (error) {
        const isTransient = error instanceof KontikiError && TRANSIENT_CODES.has(error.code);
        if (!isTransient || attempt === ATTEMPTS) throw error;
      }
    }
  }
}
