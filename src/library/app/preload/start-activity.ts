// Decides from an application's statements when its start is over.

/** An application that begins to listen while it is still migrating has ended its start after this long without work. */
const UNAWAITED_MS = 1000;
/** An application that has awaited its statements may still migrate in the callback of listen(), within this time. */
const AFTER_LISTEN_MS = 1000;
/** After that time, the start ends when the event loop has been idle for this long between two statements. */
const PAUSE_MS = 20;
/** A worker that writes all the time would never be idle, and no other replica could start. */
const HOLDS_MAX = 10;
const TEXTS_MAX = 10_000;
/** A server that has listened before may never do so again, and so only gets this part of `holdMs` for a pause. */
export const LISTENED_SHARE = 0.1;
/** A server's write that is repeated within this time is taken for a migration of rows, and a rarer one for a timer's. */
const LOOP_MS = 500;
/** Sequelize writes values such as the time into the text. */
const LITERALS = /'[^']*'|\b\d+\b/g;

export interface StartConnection {
  readonly isInTransaction: boolean;
}

export class StartActivity {
  readonly #holdMs: number;
  readonly #now: () => number;
  readonly #idleMs: () => number;
  /** The time at which each statement was last sent. */
  readonly #texts = new Map<string, number>();
  readonly #connections = new Set<StartConnection>();
  readonly #running = new Set<object>();
  #beganAt = 0;
  #workedAt = 0;
  #newStatementAt = 0;
  #changedAt = 0;
  /** The value of `#idleMs()` at the end of the last statement. */
  #idleMsBefore = 0;
  /** Whether the statements have paused since the end of AFTER_LISTEN_MS. */
  #hasPaused = false;
  /** Null unless the application has begun to listen without awaiting its statements. */
  #quietMs: number | null = null;
  /** Null unless it has begun to listen after them, and has not changed the schema since. */
  #listenedAt: number | null = null;
  /** The statements and transactions that had begun at the end of AFTER_LISTEN_MS, and may still change the schema. */
  #undecided: Set<object> | null = null;
  #hasListenedBefore = false;

  /** @param idleMs The event loop's idle time, which does not grow while the process computes or waits for a core. */
  constructor(
    holdMs: number,
    now: () => number = () => performance.now(),
    idleMs: () => number = () => performance.nodeTiming.idleTime,
  ) {
    this.#holdMs = holdMs;
    this.#now = now;
    this.#idleMs = idleMs;
  }

  /**
   * Starts the times, which do not include a wait for the cluster or the lock.
   *
   * @param isListening The application has a server already.
   */
  begin(isListening = false): void {
    this.#hasListenedBefore = isListening;
    this.#beganAt = this.#workedAt = this.#newStatementAt = this.#now();
  }

  /** @param isAdmitted The application's statements have been able to run. */
  listening(isAdmitted: boolean): void {
    if (this.#quietMs !== null || this.#listenedAt !== null) return;
    if (isAdmitted && !this.#isBusy) this.#listenedAt = this.#now();
    else this.#quietMs = Math.min(UNAWAITED_MS, this.#holdMs);
  }

  schemaChanged(): void {
    if (this.#listenedAt === null) return;
    this.#listenedAt = this.#undecided = null;
    this.#hasPaused = false;
    this.#hasListenedBefore = true;
  }

  /** Returns the function to call when the statement has ended, with the number of rows that it has changed. */
  sent(connection: StartConnection, sql: string): (changes: number) => void {
    this.#notePause();
    const text = sql.replace(LITERALS, '?');
    const lastAt = this.#texts.get(text);
    const isNew = lastAt === undefined;
    const isLoop = !isNew && this.#now() - lastAt < LOOP_MS;
    if (!isNew || this.#texts.size < TEXTS_MAX) this.#texts.set(text, this.#now());
    this.#connections.add(connection);
    const statement = {};
    this.#running.add(statement);
    return changes => {
      this.#running.delete(statement);
      this.#idleMsBefore = this.#idleMs();
      this.#undecided?.delete(statement);
      if (!connection.isInTransaction) this.#undecided?.delete(connection);
      if (changes > 0) this.#changedAt = this.#now();
      if (isNew) this.#newStatementAt = this.#now();
      // A worker that polls repeats statements without an effect. The timers of a server repeat writes too.
      if (isNew || (changes > 0 && (isLoop || !this.#isServer))) this.#workedAt = this.#now();
    };
  }

  /** The time without work that ends the start. */
  get pauseMs(): number {
    return this.#quietMs ?? this.#holdMs * (this.#hasListenedBefore ? LISTENED_SHARE : 1);
  }

  /** Whether only a server's loop of writes keeps the start from ending. It may migrate rows, or never end. */
  get onlyLoops(): boolean {
    return this.#isServer && this.#workedAt - this.#newStatementAt >= this.pauseMs;
  }

  /** Whether the time after listen() has passed without a schema change, so that only a migration of rows can be left. */
  get isPastListen(): boolean {
    return this.#undecided?.size === 0;
  }

  /** Whether rows were still being changed at the end of the time after listen(). That may be a migration. */
  get wroteAfterListen(): boolean {
    return (
      this.#listenedAt !== null && this.#changedAt > this.#listenedAt + AFTER_LISTEN_MS - LOOP_MS
    );
  }

  /** Null while the start goes on. */
  reasonToEnd(): 'listens' | 'idle' | 'limit' | null {
    const now = this.#now();
    if (this.#listenedAt !== null) {
      if (now - this.#listenedAt < AFTER_LISTEN_MS) return null;
      this.#undecided ??= new Set([...this.#running, ...this.#inTransaction]);
      this.#notePause();
      if (this.isPastListen && this.#hasPaused) return 'listens';
    }
    if (now - this.#beganAt >= HOLDS_MAX * this.#holdMs) return 'limit';
    if (this.#isBusy || now - this.#workedAt < this.pauseMs) return null;
    return this.#quietMs === null ? 'idle' : 'listens';
  }

  #notePause(): void {
    if (this.#listenedAt === null || this.#now() - this.#listenedAt < AFTER_LISTEN_MS) return;
    this.#hasPaused ||= !this.#isBusy && this.#idleMs() - this.#idleMsBefore >= PAUSE_MS;
  }

  get #isBusy(): boolean {
    return this.#running.size > 0 || this.#inTransaction.length > 0;
  }

  get #isServer(): boolean {
    return this.#hasListenedBefore || this.#quietMs !== null || this.#listenedAt !== null;
  }

  get #inTransaction(): StartConnection[] {
    return [...this.#connections].filter(({ isInTransaction }) => isInTransaction);
  }
}
