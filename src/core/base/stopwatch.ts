/** Times operations that never overlap, for a layer that has no clock of its own. */
export interface Stopwatch {
  start(): void;
  stop(): void;
}
