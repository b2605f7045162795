// Parses Go-style flags, as etcd does: -x v, --x v, --x=v, and booleans without a value. Stricli, which the other
// commands use, does not support the single-dash long flags found in scripts and manifests written for etcd.

import { isForOthers } from '../../core/base/known-variables.ts';
import { splitList } from '../../etcd/server/config/config.ts';
import { usageError } from '../terminal/report.ts';
import { closest, parseDuration } from '../terminal/values.ts';
import { FLAGS_WITH_ETCD_VARIABLE } from './etcd-variables.ts';

/** A flag's value and its source, for error messages. */
export interface GivenValue {
  readonly text: string;
  /** `--name` or the name of an environment variable. */
  readonly source: string;
}

export interface FlagNames {
  /** Every name that is understood, without dashes. */
  readonly names: ReadonlySet<string>;
  /** The flags that need no value. */
  readonly booleans: ReadonlySet<string>;
}

const FLAG = /^--?([A-Za-z][\w-]*)(?:=([\s\S]*))?$/;

/** Parses the arguments. The last occurrence of a flag wins, as in etcd. Throws a CliError for an invalid argument. */
export function parseFlags(args: readonly string[], known: FlagNames): Map<string, GivenValue> {
  const given = new Map<string, GivenValue>();
  for (let i = 0; i < args.length; i++) {
    const arg = args[i]!;
    const [, name, inline] = FLAG.exec(arg) ?? [];
    if (name === undefined) throw unexpected(arg, args[i - 1], known);
    if (!known.names.has(name)) throw unknownFlag(name, known.names);
    let text = inline;
    if (text === undefined && known.booleans.has(name)) text = 'true';
    if (text === undefined) {
      i += 1;
      text = args[i];
    }
    if (text === undefined) throw usageError(`--${name} needs a value.`);
    given.set(name, { text, source: `--${name}` });
  }
  return given;
}

function unexpected(arg: string, before: string | undefined, known: FlagNames) {
  const flag = before?.replace(/^--?/, '') ?? '';
  if (known.booleans.has(flag)) {
    return usageError(`${before} ${arg} is not understood: write ${before}=${arg}.`);
  }
  return usageError(`${JSON.stringify(arg)} is not a flag, and serve takes only flags.`);
}

function unknownFlag(name: string, names: ReadonlySet<string>) {
  const [near] = closest(name, [...names, 'help', 'version']);
  const meant = near === undefined ? '.' : `, did you mean --${near}?`;
  return usageError(`No flag --${name}${meant}`, ['kontiki serve --help     lists all flags']);
}

export interface EnvironmentFlags {
  readonly given: Map<string, GivenValue>;
  /** Unrecognized ETCD_* and KONTIKI_* names. Their values may be secrets and are not kept. */
  readonly unknown: readonly string[];
}

/** Reads flags from the environment. `ETCD_DATA_DIR` sets --data-dir, and `KONTIKI_DATA_DIR` overrides it. */
export function environmentFlags(
  env: Readonly<Partial<Record<string, string>>>,
  names: ReadonlySet<string>,
): EnvironmentFlags {
  const given = new Map<string, GivenValue>();
  const unknown: string[] = [];
  for (const prefix of ['ETCD_', 'KONTIKI_']) {
    for (const [variable, text] of Object.entries(env)) {
      if (!variable.startsWith(prefix) || isForOthers(variable, text)) continue;
      const name = variable.slice(prefix.length).toLowerCase().replaceAll('_', '-');
      const isRead = names.has(name) && (prefix !== 'ETCD_' || FLAGS_WITH_ETCD_VARIABLE.has(name));
      if (!isRead) unknown.push(variable);
      // etcd ignores empty variables, which Compose files often produce.
      else if (text) given.set(name, { text, source: variable });
    }
  }
  return { given, unknown };
}

const TRUE = new Set(['1', 't', 'T', 'true', 'TRUE', 'True']);
const FALSE = new Set(['0', 'f', 'F', 'false', 'FALSE', 'False']);

export function booleanOf({ text, source }: GivenValue): boolean {
  if (TRUE.has(text)) return true;
  if (FALSE.has(text)) return false;
  throw usageError(`${source}: ${JSON.stringify(text)} is neither true nor false.`);
}

export function isOn(given: ReadonlyMap<string, GivenValue>, name: string): boolean {
  const value = given.get(name);
  return value !== undefined && booleanOf(value);
}

export function integerOf({ text, source }: GivenValue): number {
  const value = Number(text);
  if (/^-?\d+$/.test(text) && Number.isSafeInteger(value)) return value;
  throw usageError(`${source}: ${JSON.stringify(text)} is not a whole number.`);
}

/** Parses a Go duration such as `5s` or `10m0s` to milliseconds. */
export function durationOf({ text, source }: GivenValue, hoursMax?: number): number {
  try {
    return parseDuration(text, hoursMax);
  } catch (error) {
    throw usageError(`${source}: ${(error as Error).message}.`);
  }
}

/** As durationOf(), for a setting whose bare number could be meant as hours or days. */
export function durationWithUnitOf(value: GivenValue, hoursMax?: number): number {
  const { text, source } = value;
  if (!/^[\d.]+$/.test(text)) return durationOf(value, hoursMax);
  throw usageError(`${source}: ${text} needs a unit, as in ${text}h, ${text}m or ${text}s.`);
}

export function listOf({ text }: GivenValue): readonly string[] {
  return splitList(text);
}
