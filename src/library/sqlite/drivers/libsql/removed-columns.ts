// Warns of the tables and columns that a migration has removed. An ORM that synchronizes the schema with its models removes
// those of a newer release, and says nothing.

import { wallOf } from '../../../../core/base/clock.ts';
import type { ColumnsByTable } from '../../machine/drafts.ts';
import { nodeOf, type Scope, type SqlNode, warnOn } from '../sql-client.ts';

const NAMES_MAX = 10;

export class RemovedColumns {
  readonly #source: SqlNode;
  #before: ColumnsByTable = new Map();
  /** The wall time before the first schema change since `#before` was read. Null without one. */
  #changedAt: number | null = null;

  constructor(source: SqlNode) {
    this.#source = source;
  }

  async begin(lock: Scope): Promise<void> {
    this.#before = await lock.use(draft => draft.columnsByTable());
  }

  beforeSchemaChange(): void {
    this.#changedAt ??= wallOf(nodeOf(this.#source).inspector.clock);
  }

  /** Never rejects: the migration itself reports the loss of its lock. */
  async warn(lock: Scope | null): Promise<void> {
    const changedAt = this.#changedAt;
    if (changedAt === null || !lock?.isOpen) return;
    const after = await lock.use(draft => draft.columnsByTable()).catch(() => null);
    if (after === null) return;
    const names = missingNames(this.#before, after);
    this.#before = after;
    this.#changedAt = null;
    if (names.length === 0) return;
    const more = names.length > NAMES_MAX ? ` and ${names.length - NAMES_MAX} more` : '';
    warnOn(
      this.#source,
      `a migration has removed or renamed ${names.slice(0, NAMES_MAX).join(', ')}${more}. If that was not intended, as when an older release synchronizes the schema with its models, get the data back by a restore to a time before ${new Date(changedAt).toISOString()} (docs/operate/backup.md#undo-a-wrong-delete).`,
    );
  }
}

function missingNames(before: ColumnsByTable, after: ColumnsByTable): string[] {
  return [...before].flatMap(([table, columns]) => {
    const kept = after.get(table);
    if (kept === undefined) return `the table ${table}`;
    return columns.filter(one => !kept.includes(one)).map(one => `the column ${table}.${one}`);
  });
}
