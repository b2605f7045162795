// Builders for the common kinds of Stricli parameters.

/** A flag without a value: given, or not. */
export function flag(brief: string) {
  return { kind: 'boolean', default: false, withNegated: false, brief } as const;
}

/** A flag with a value, which may be left out. */
export function option<T>(parse: (text: string) => T, placeholder: string, brief: string) {
  return { kind: 'parsed', parse, optional: true, placeholder, brief } as const;
}

/** A positional argument. */
export function argument<T>(parse: (text: string) => T, placeholder: string, brief: string) {
  return { parse, placeholder, brief } as const;
}
