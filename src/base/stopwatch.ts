/** Times work that is done one piece after the other, for a layer that has no clock. */
export interface Stopwatch {
  start(): void;
  stop(): void;
}
