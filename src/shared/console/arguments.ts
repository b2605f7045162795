// Checks the types and sizes of the arguments of the console's calls.

import type { Actions, AdminCalls, Reads } from './api.ts';
import { ApiError } from './source.ts';

/** The size limit of a key in the console. A key travels in the query string, and Node accepts 16 KiB of headers. */
export const KEY_BYTES_MAX = 4096;
export const VALUE_BYTES_MAX = 256 * 1024;
const TEXT_LENGTH_MAX = 1024;
const SQL_LENGTH_MAX = 65_536;

interface ArgumentType {
  /** Completes the sentence "NAME must be ...". */
  readonly expected: string;
  readonly isOptional?: boolean;
  /** Returns undefined for an invalid value. Values from a query string are strings. */
  parse(value: unknown, name: string): unknown;
}

function text(lengthMax: number): ArgumentType {
  return {
    expected: 'a string',
    parse(value, name) {
      if (typeof value !== 'string') return undefined;
      if (value.length <= lengthMax) return value;
      throw new ApiError('TOO_LARGE', `${name} may have at most ${lengthMax} characters.`);
    },
  };
}

function base64(bytesMax: number): ArgumentType {
  return {
    expected: 'standard base64 with padding',
    parse(value, name) {
      if (typeof value !== 'string') return undefined;
      const bytes = Buffer.from(value, 'base64');
      if (bytes.toString('base64') !== value) return undefined;
      if (bytes.length <= bytesMax) return value;
      throw new ApiError('TOO_LARGE', `${name} may have at most ${bytesMax} bytes.`);
    },
  };
}

function optional(type: ArgumentType): ArgumentType {
  return { ...type, isOptional: true };
}

const TEXT = text(TEXT_LENGTH_MAX);
const KEY = base64(KEY_BYTES_MAX);
const COUNT: ArgumentType = {
  expected: 'a whole number that is not negative',
  parse: value =>
    typeof value === 'string' && /^\d+$/.test(value) && Number.isSafeInteger(+value)
      ? +value
      : undefined,
};
const BOOLEAN: ArgumentType = {
  expected: 'true or false',
  parse: value => (value === 'true' || value === 'false' ? value === 'true' : undefined),
};
const JSON_BOOLEAN: ArgumentType = {
  expected: 'true or false',
  parse: value => (typeof value === 'boolean' ? value : undefined),
};
const TEXT_OR_NULL: ArgumentType = {
  expected: 'a string or null',
  parse: (value, name) => (value === null ? null : TEXT.parse(value, name)),
};

export type Parameters = Readonly<Record<string, ArgumentType>>;

type ParameterTable<Table extends Record<keyof Table, { args: unknown }>> = {
  readonly [Name in keyof Table]: Record<keyof Table[Name]['args'], ArgumentType>;
};

const map = optional(TEXT);

export const READ_PARAMETERS: ParameterTable<Reads> = {
  session: {},
  cluster: {},
  jobs: { search: optional(TEXT), filter: optional(TEXT), after: optional(TEXT) },
  schedules: { name: optional(TEXT) },
  locks: {},
  maps: {},
  keys: { map, prefix: KEY, after: optional(KEY), flat: optional(BOOLEAN) },
  key: { map, key: KEY },
  'key-history': { key: KEY, before: optional(COUNT) },
  changes: { map, prefix: KEY, cursor: optional(COUNT) },
  leases: {},
};

export const ACTION_PARAMETERS: ParameterTable<Actions> = {
  'sign-in': { name: TEXT, password: TEXT },
  run: { name: TEXT },
  pause: { name: TEXT },
  resume: { name: TEXT },
  cancel: { name: TEXT, key: optional(TEXT) },
  put: { map, key: KEY, value: base64(VALUE_BYTES_MAX), tag: TEXT_OR_NULL },
  delete: { map, key: KEY, tag: TEXT },
};

export const ADMIN_PARAMETERS: ParameterTable<AdminCalls> = {
  'member-remove': { member: TEXT, force: optional(JSON_BOOLEAN) },
  'scale-down': { keep: TEXT },
  backup: {},
  repair: { keep: TEXT },
  sql: { sql: text(SQL_LENGTH_MAX) },
  replace: { file: TEXT, force: optional(JSON_BOOLEAN) },
  'transfer-leader': { member: TEXT },
};

/** Checks a call's arguments against its parameters. Ignores unknown arguments, which a newer page or command line may send. */
export function checkArguments(parameters: Parameters, given: unknown): object {
  if (typeof given !== 'object' || given === null || Array.isArray(given))
    throw new ApiError('BAD_REQUEST', 'The body must be a JSON object.');
  const values = new Map(Object.entries(given));
  const checked: Record<string, unknown> = {};
  for (const [name, type] of Object.entries(parameters)) {
    if (type.isOptional && !values.has(name)) continue;
    checked[name] = type.parse(values.get(name), name);
    if (checked[name] === undefined)
      throw new ApiError('BAD_REQUEST', `${name} must be ${type.expected}.`);
  }
  return checked;
}
