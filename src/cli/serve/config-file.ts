// --config-file: etcd's YAML. Its keys are the names of flags, except for a few in sections.

import { readFileSync } from 'node:fs';
import { parse } from 'yaml';
import { usageError } from '../terminal/report.ts';
import type { GivenSettings } from './given-settings.ts';
import type { GivenValue } from './go-flags.ts';
import { SERVE_FLAGS } from './serve-flags.ts';

/** The flag for a key of each section. */
const SECTIONS = new Map<string, (key: string) => string>([
  ['client-transport-security', key => key.replace(/^allowed-/, 'client-cert-allowed-')],
  ['peer-transport-security', key => `peer-${key.replace(/^allowed-/, 'cert-allowed-')}`],
  ['socket-options', key => `socket-${key}`],
  ['discovery-config', key => `discovery-${key}`],
]);
/** A key without a value. */
const NOTHING = /^(|~|null)$/i;

interface Setting {
  /** As it stands in the file. */
  readonly key: string;
  readonly flag: string;
  readonly value: unknown;
}

/** Throws a CliError. */
export function readConfigFile(file: GivenValue): GivenSettings {
  const given = new Map<string, GivenValue>();
  const warnings: string[] = [];
  for (const setting of Object.entries(parsed(file)).flatMap(settingsOf)) {
    const source = `${setting.key} in ${file.text}`;
    if (NOTHING.test(String(setting.value))) continue;
    if (SERVE_FLAGS.names.has(setting.flag))
      given.set(setting.flag, { text: textOf(setting, source), source });
    // Passed over, it could leave the server open.
    else if (setting.key.includes('-security'))
      throw usageError(`${source} is no setting that Kontiki has.`);
    else warnings.push(`unrecognized setting ${source}`);
  }
  return { given, warnings };
}

function parsed({ text: path, source }: GivenValue): object {
  try {
    // Every value stays text: a member named 01 is not the number 1.
    const options = {
      schema: 'failsafe',
      merge: true,
      uniqueKeys: false,
      logLevel: 'error',
    } as const;
    const content: unknown = parse(decoded(readFileSync(path)), options) || {};
    if (isMapping(content)) return content;
    throw new Error('it has no lines of the form `name: value`');
  } catch (error) {
    const why = (error as Error).message.replace(/:?\n.*/s, '');
    throw usageError(`${source}: can't read ${path}: ${why}.`);
  }
}

function decoded(bytes: Buffer): string {
  const encoding = { fffe: 'utf-16le', feff: 'utf-16be' }[bytes.toString('hex', 0, 2)];
  return new TextDecoder(encoding).decode(bytes);
}

function settingsOf([key, value]: [string, unknown]): Setting[] {
  const flagOf = SECTIONS.get(key);
  if (flagOf === undefined || !isMapping(value))
    return [{ key, flag: key.replace('catch-up', 'catchup'), value }];
  return Object.entries(value).map(([inner, item]) => ({
    key: `${key}.${inner}`,
    flag: flagOf(inner),
    value: item,
  }));
}

/** As it would be written behind the flag. */
function textOf({ flag, value }: Setting, source: string): string {
  if ([value].flat().some(isMapping))
    throw usageError(`${source} must be a value or a list of values.`);
  const text = String(value).trim();
  if (SERVE_FLAGS.booleans.has(flag))
    return text.replace(/^(y|yes|on)$/i, 'true').replace(/^(n|no|off)$/i, 'false');
  const isNanoseconds = flag.endsWith('notify-interval') && /^\d+$/.test(text);
  return isNanoseconds ? `${Math.ceil(Number(text) / 1e6)}ms` : text;
}

function isMapping(value: unknown): value is object {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
