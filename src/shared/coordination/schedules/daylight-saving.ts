// Daylight saving rules for schedules with a fixed time of day. Each time occurs once: on the first pass through a
// repeated hour, and at the moment of the clock change if its hour is skipped.

/** Finds a schedule's next and previous time, in milliseconds since 1970; null when there is no such time. */
export interface Times {
  after(time: number): number | null;
  before(time: number): number | null;
}

const SECOND_MS = 1000;
const DAY_MS = 86_400_000;

/**
 * Moves a schedule's times into a time zone.
 * @param wall The schedule's times of day, computed as if the time zone were UTC.
 */
export function inZone(wall: Times, timeZone: string): Times {
  const zone = new Zone(timeZone);
  return {
    after(time) {
      let set = wall.after(time + zone.offsetAt(time));
      while (set !== null && zone.momentOf(set) <= time) set = wall.after(set);
      return set === null ? null : zone.momentOf(set);
    },
    before(time) {
      // After the clocks were set back, later times of the day have already passed.
      let set = wall.before(time + Math.max(zone.offsetAt(time), zone.offsetAt(time - DAY_MS)));
      while (set !== null && zone.momentOf(set) >= time) set = wall.before(set);
      return set === null ? null : zone.momentOf(set);
    },
  };
}

/** A formatter takes tens of kilobytes, so all schedules in a time zone share one. */
const FORMATS = new Map<string, Intl.DateTimeFormat>();

class Zone {
  readonly #format: Intl.DateTimeFormat;

  constructor(timeZone: string) {
    const options = { timeZone, timeZoneName: 'longOffset' } as const;
    this.#format = FORMATS.get(timeZone) ?? new Intl.DateTimeFormat('en-US', options);
    FORMATS.set(timeZone, this.#format);
  }

  /** How far the wall clock is ahead of UTC. */
  offsetAt(time: number): number {
    const match = /GMT(.)(\d+):(\d+)(?::(\d+))?/.exec(this.#format.format(time));
    if (match === null) return 0;
    const seconds = 3600 * Number(match[2]) + 60 * Number(match[3]) + Number(match[4] ?? 0);
    return (match[1] === '+' ? seconds : -seconds) * SECOND_MS;
  }

  /** The first moment at which the wall clock shows this time or a later one. */
  momentOf(wall: number): number {
    const old = this.offsetAt(wall - DAY_MS);
    const next = this.offsetAt(wall + DAY_MS);
    if (old === next || this.offsetAt(wall - old) === old) return wall - old;
    if (this.offsetAt(wall - next) === next) return wall - next;
    return this.#jumpBetween(wall - next, wall - old);
  }

  #jumpBetween(before: number, after: number): number {
    if (after - before <= 1) return after;
    const middle = Math.floor((before + after) / 2);
    const hasJumped = this.offsetAt(middle) !== this.offsetAt(before);
    return hasJumped ? this.#jumpBetween(before, middle) : this.#jumpBetween(middle, after);
  }
}
