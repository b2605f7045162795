// The globals that tell the date, on a virtual clock.

/// <reference lib="esnext.temporal" />

/** `now` returns milliseconds since 1970. */
export function virtualCalendars(now: () => number): object {
  const date = new Proxy(Date, {
    construct: (_, args, type) => Reflect.construct(Date, args.length === 0 ? [now()] : args, type),
    apply: () => new Date(now()).toString(),
  });
  const dateTimeFormat = new Proxy(Intl.DateTimeFormat, {
    construct: (_, args) => virtualFormat(new Intl.DateTimeFormat(...args), now),
    apply: (_, __, args) => virtualFormat(new Intl.DateTimeFormat(...args), now),
  });
  return {
    Date: replacing(date, { now }),
    Intl: replacing(Intl, { DateTimeFormat: dateTimeFormat }),
    // Node can be built without Temporal.
    Temporal: globalThis.Temporal && replacing(Temporal, { Now: virtualNow(now) }),
  };
}

/** Returns a view of a built-in object in which some members are replaced. */
export function replacing<T extends object>(original: T, members: object): T {
  return new Proxy(original, {
    get: (target, key) => Reflect.get(Object.hasOwn(members, key) ? members : target, key),
  });
}

/** Without an argument, a format takes the present. */
function virtualFormat(real: Intl.DateTimeFormat, now: () => number): Intl.DateTimeFormat {
  const { format, formatToParts } = real;
  return Object.defineProperties(real, {
    format: { value: (date = now()) => format(date) },
    formatToParts: { value: (date = now()) => formatToParts.call(real, date) },
  });
}

function virtualNow(now: () => number): object {
  const instant = (): Temporal.Instant => Temporal.Instant.fromEpochMilliseconds(now());
  const zoned = (zone = Temporal.Now.timeZoneId()): Temporal.ZonedDateTime =>
    instant().toZonedDateTimeISO(zone);
  return replacing(Temporal.Now, {
    instant,
    zonedDateTimeISO: zoned,
    plainDateTimeISO: (zone?: string) => zoned(zone).toPlainDateTime(),
    plainDateISO: (zone?: string) => zoned(zone).toPlainDate(),
    plainTimeISO: (zone?: string) => zoned(zone).toPlainTime(),
  });
}
