import { parseDuration } from '../terminal/values.ts';

export const ELECTION_MS_MIN = 1000;
const ELECTION_MS_MAX = 60_000;

/**
 * Parses an election timeout between a second and a minute. The upper bound also refuses a number that was meant as
 * milliseconds.
 */
export function parseElectionTimeout(text: string): number {
  const ms = parseDuration(text);
  if (ms < ELECTION_MS_MIN || ms > ELECTION_MS_MAX) throw new Error('it must be between 1s and 1m');
  return ms;
}
