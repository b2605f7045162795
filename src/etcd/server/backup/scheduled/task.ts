/** One attempt at a backup, as its steps see it. */
export interface Task {
  readonly signal: AbortSignal;
  /** Reports that the attempt is alive, and what it is doing. */
  progress(text: string): void;
}
