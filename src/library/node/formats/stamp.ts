/** The proposer's wall clock in whole milliseconds, and 32 random bits. */
export interface Stamp {
  readonly time: number;
  readonly seed: number;
}
