// The writes of a node that wait for the lock. The error of a transaction that times out names them, because the transaction has
// often awaited one of them.

const NAMED_MAX = 3;
/** describe() looks at no more writes than this, so that it stays quick under overload. */
const EXAMINED_MAX = 100;

export class WaitingWrites {
  readonly #writes = new Set<() => string>();

  /** Lists the write until it calls `endWait` or settles. `nameOf` is called only for a message. */
  track<T>(nameOf: () => string, write: (endWait: () => void) => Promise<T>): Promise<T> {
    const endWait = () => void this.#writes.delete(nameOf);
    this.#writes.add(nameOf);
    const result = write(endWait);
    result.then(endWait, endWait);
    return result;
  }

  /** Returns sentences to append to a transaction's error, with a leading space. Returns '' if no write waits. */
  describe(): string {
    if (this.#writes.size === 0) return '';
    const names = new Set([...this.#writes].slice(0, EXAMINED_MAX).map(nameOf => nameOf()));
    const list = [...names].slice(0, NAMED_MAX).join(', ');
    const more = names.size > NAMED_MAX ? ' and others' : '';
    return ` Waiting on the same node: ${list}${more}. If the transaction awaits such a write, make that write through the transaction.`;
  }
}
