// --config-file: etcd's YAML. Its keys are the names of flags, except for a few in sections.

import { usageError } from '../terminal/report.ts';
import { printable } from '../terminal/table.ts';
import { flagText } from './config-values.ts';
import { isMapping, readDocuments } from './config-yaml.ts';
import type { GivenSettings } from './given-settings.ts';
import type { GivenValue } from './go-flags.ts';
import { type Given, SERVE_FLAGS } from './serve-flags.ts';

/** The flag for a key of each section. */
const SECTIONS = new Map<string, (key: string) => string>([
  ['client-transport-security', key => key.replace(/^allowed-/, 'client-cert-allowed-')],
  ['peer-transport-security', key => `peer-${key.replace(/^allowed-/, 'cert-allowed-')}`],
  ['socket-options', key => `socket-${key}`],
  ['discovery-config', key => `discovery-${key}`],
]);
/** A key without a value. */
const NOTHING = /^(|~|null)$/i;
/** Keys from the sample file of etcd 3.3 that are still copied around, with the key that has their meaning. */
const OUTDATED_KEYS = new Map([
  ['client-transport-security.ca-file', 'trusted-ca-file'],
  ['peer-transport-security.ca-file', 'trusted-ca-file'],
  ['peer-transport-security.peer-client-cert-auth', 'client-cert-auth'],
]);

interface Setting {
  /** The key as written in the file. */
  readonly key: string;
  readonly flag: string;
  readonly value: unknown;
}

export interface FileSettings extends GivenSettings {
  /** The settings whose keys are in lower case. An earlier release ignored the others. */
  readonly inLowerCase: Given;
}

/** Reads the settings in a configuration file. Throws a CliError. */
export function readConfigFile(file: GivenValue): FileSettings {
  const [first = {}, ...later] = readDocuments(file);
  const inLowerCase = new Map<string, GivenValue>();
  const others = new Map<string, GivenValue>();
  const warnings: string[] = [];
  const settings = settingsIn(first);
  if (settings.length === 0)
    warnings.push(`${file.text} has no settings, so the defaults are used`);
  for (const { key, flag, value } of settings) {
    const source = `${key} in ${file.text}`;
    const currentKey = OUTDATED_KEYS.get(key.toLowerCase());
    if (currentKey !== undefined) {
      warnings.push(`${source} is outdated: use ${currentKey}`);
      // The outdated key names a CA. Ignoring it could leave the server open to any client.
      const trusted = flag.replace('ca-file', currentKey);
      if (trusted !== flag && !others.has(trusted))
        others.set(trusted, givenValue(flag, value, source));
    } else if (SERVE_FLAGS.names.has(flag)) {
      const given = givenValue(flag, value, source);
      (key === key.toLowerCase() ? inLowerCase : others).set(flag, given);
      if (given.text.includes('\ufffd')) warnings.push(`${source} is not valid UTF-8`);
    } else {
      refuseIfSecurity(key, `${source} is not a known setting.`);
      warnings.push(`unrecognized setting ${source}`);
    }
  }
  for (const { key } of later.flatMap(settingsIn)) {
    const text = `${key} in ${file.text} follows a \`---\` line, and only the first document is read`;
    refuseIfSecurity(key, `${text}.`);
    warnings.push(text);
  }
  return { given: new Map([...others, ...inLowerCase]), inLowerCase, warnings };
}

function givenValue(flag: string, value: unknown, source: string): GivenValue {
  return { text: flagText(flag, value, source), source };
}

/** Throws for an unusable key in a security section, because ignoring it could leave the server unprotected. */
function refuseIfSecurity(key: string, message: string): void {
  if (/-security/i.test(key)) throw usageError(message);
}

function settingsIn(document: object): Setting[] {
  return Object.entries(document)
    .flatMap(settingsOf)
    .filter(({ value }) => !isEmpty(value));
}

function isEmpty(value: unknown): boolean {
  const [first = null, ...rest] = [value].flat();
  return (
    rest.length === 0 && (first === null || (typeof first === 'string' && NOTHING.test(first)))
  );
}

/** As in etcd, keys match in any case. */
function settingsOf([key, value]: [string, unknown]): Setting[] {
  const flagOf = SECTIONS.get(key.toLowerCase());
  if (flagOf === undefined || !isMapping(value))
    return [{ key: printable(key), flag: key.toLowerCase().replace('catch-up', 'catchup'), value }];
  return Object.entries(value).map(([inner, item]) => ({
    key: `${key}.${printable(inner)}`,
    flag: flagOf(inner.toLowerCase()),
    value: item,
  }));
}
