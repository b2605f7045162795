// Decides from an application's statements when its start is over.

/** An application that begins to listen while it is still migrating has ended its start after this long without work. */
const UNAWAITED_MS = 1000;
/** A worker that writes all the time would never be idle, and the cluster would have no other writer. */
const HOLDS_MAX = 10;
const TEXTS_MAX = 10_000;
/** A server that has listened before may never do so again, and so only gets this part of `holdMs` for a pause. */
const LISTENED_SHARE = 0.1;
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
  /** The time at which each statement was last sent. */
  readonly #texts = new Map<string, number>();
  readonly #connections = new Set<StartConnection>();
  #running = 0;
  #beganAt = 0;
  #workedAt = 0;
  /** Null until the application begins to listen. */
  #quietMs: number | null = null;
  #hasListenedBefore = false;

  constructor(holdMs: number, now: () => number = () => performance.now()) {
    this.#holdMs = holdMs;
    this.#now = now;
  }

  /**
   * Starts the times, which do not include a wait for the cluster or the lock.
   *
   * @param isListening The application has a server already.
   */
  begin(isListening = false): void {
    this.#hasListenedBefore = isListening;
    this.#beganAt = this.#workedAt = this.#now();
  }

  /** @param isAdmitted The application's statements have been able to run. */
  listening(isAdmitted: boolean): void {
    const hasAwaited = isAdmitted && this.#running === 0 && !this.#hasTransaction;
    this.#quietMs ??= hasAwaited ? 0 : Math.min(UNAWAITED_MS, this.#holdMs);
  }

  /** Returns the function to call when the statement has ended, with the number of rows that it has changed. */
  sent(connection: StartConnection, sql: string): (changes: number) => void {
    const text = sql.replace(LITERALS, '?');
    const lastAt = this.#texts.get(text);
    const isNew = lastAt === undefined;
    const isLoop = !isNew && this.#now() - lastAt < LOOP_MS;
    if (!isNew || this.#texts.size < TEXTS_MAX) this.#texts.set(text, this.#now());
    this.#connections.add(connection);
    this.#running += 1;
    return changes => {
      this.#running -= 1;
      // A worker that polls repeats statements without an effect. The timers of a server repeat writes too.
      const isServer = this.#hasListenedBefore || this.#quietMs !== null;
      if (isNew || (changes > 0 && (isLoop || !isServer))) this.#workedAt = this.#now();
    };
  }

  /** The time without work that ends the start. */
  get pauseMs(): number {
    return this.#quietMs ?? this.#holdMs * (this.#hasListenedBefore ? LISTENED_SHARE : 1);
  }

  /** Null while the start goes on. The end of the start would roll an open transaction back. */
  reasonToEnd(): 'listens' | 'idle' | 'limit' | null {
    if (this.#hasTransaction) return null;
    const now = this.#now();
    const isQuiet = this.#running === 0 && now - this.#workedAt >= this.pauseMs;
    if (isQuiet) return this.#quietMs === null ? 'idle' : 'listens';
    return now - this.#beganAt >= HOLDS_MAX * this.#holdMs ? 'limit' : null;
  }

  get #hasTransaction(): boolean {
    return [...this.#connections].some(({ isInTransaction }) => isInTransaction);
  }
}
