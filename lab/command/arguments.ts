// The command line of `npm run lab`.

import { parseArgs } from 'node:util';
import { CHECKS, type Check } from '../checks.ts';
import { SCENARIOS } from '../scenarios/index.ts';
import { isOfService } from '../scenarios/scenario.ts';
import type { Language } from '../words/words.ts';
import { InputError } from './input-error.ts';

const OPTIONS = {
  seed: { type: 'string' },
  seeds: { type: 'string' },
  lang: { type: 'string' },
  open: { type: 'boolean' },
  help: { type: 'boolean', short: 'h' },
} as const;
const NUMBER_MAX = 1_000_000_000;

export interface Arguments {
  /** The student's Raft, service or both. Without any, the lab runs Kontiki. */
  readonly files: readonly string[];
  /** Parts and scenarios. */
  readonly names: readonly string[];
  readonly firstSeed: number;
  readonly seeds: number;
  readonly opens: boolean;
  readonly showsHelp: boolean;
}

function parse(args: readonly string[]) {
  return parseArgs({ args: [...args], options: OPTIONS, strict: false, tokens: true });
}

/** Never throws, so that errors in the other arguments can be reported in this language. */
export function languageOf(args: readonly string[], locale: string): Language {
  const { lang = locale } = parse(args).values;
  return String(lang).startsWith('zh') ? 'zh' : 'en';
}

export function readArguments(args: readonly string[]): Arguments {
  const { values, positionals, tokens } = parse(args);
  for (const token of tokens) {
    if (token.kind === 'option' && !Object.hasOwn(OPTIONS, token.name)) {
      throw new InputError('unknownOption', { option: token.rawName });
    }
  }
  if (![undefined, 'en', 'zh'].includes(values.lang as string)) throw new InputError('badLanguage');
  const names = positionals.filter(word => !isPath(word));
  const name = names.find(word => !CHECKS.some(check => isNamed(check, word)));
  if (name !== undefined) throw new InputError('unknownPart', { name });
  return {
    files: positionals.filter(isPath),
    names,
    firstSeed: positive('--seed', values.seed),
    seeds: positive('--seeds', values.seeds),
    opens: values.open !== undefined,
    showsHelp: values.help !== undefined,
  };
}

function isPath(word: string): boolean {
  return /[./\\]/.test(word);
}

function positive(option: string, value: string | boolean = '1'): number {
  const number = /^\d+$/.test(String(value)) ? Number(value) : 0;
  if (number >= 1 && number <= NUMBER_MAX) return number;
  throw new InputError('badNumber', { option, limit: NUMBER_MAX });
}

function isNamed({ part, name }: Check, word: string): boolean {
  return word.toUpperCase() === part || word === name || (word === '3' && part.startsWith(word));
}

/** Without names, returns the checks of the layers that the student has written, or all scenarios for Kontiki. */
export function select(
  names: readonly string[],
  own: { readonly raft: string | null; readonly service: string | null },
): readonly Check[] {
  const isKontiki = own.raft === null && own.service === null;
  const isOwn = (check: Check): boolean => (isOfService(check) ? own.service : own.raft) !== null;
  if (names.length === 0) return isKontiki ? SCENARIOS : CHECKS.filter(isOwn);
  const available: readonly Check[] = isKontiki
    ? SCENARIOS
    : CHECKS.filter(check => isOwn(check) || isOfService(check));
  const name = names.find(word => !available.some(check => isNamed(check, word)));
  if (name !== undefined) throw new InputError('raftNeedsFile', { name });
  return available.filter(check => names.some(word => isNamed(check, word)));
}
