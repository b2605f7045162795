// The command line of `npm run lab`.

import { parseArgs } from 'node:util';
import { CHECKS, type Check, STUDENT_CHECKS } from '../checks.ts';
import { SCENARIOS } from '../scenarios/index.ts';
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
  /** The student's file. Null runs Kontiki. */
  readonly file: string | null;
  readonly scenarios: readonly Check[];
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
  const [file = null, second] = positionals.filter(isPath);
  if (second !== undefined) throw new InputError('twoFiles', { first: file!, second });
  const names = positionals.filter(word => !isPath(word));
  return {
    file,
    scenarios: select(names, file !== null),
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

/** `names` are parts and scenarios. Without any, all scenarios that the Raft can run are selected. */
function select(names: readonly string[], isStudent: boolean): readonly Check[] {
  const available: readonly Check[] = isStudent ? STUDENT_CHECKS : SCENARIOS;
  if (names.length === 0) return available;
  const isNamed = ({ part, name }: Check, word: string): boolean =>
    word.toUpperCase() === part || word === name;
  for (const name of names) {
    if (available.some(check => isNamed(check, name))) continue;
    if (!CHECKS.some(check => isNamed(check, name))) throw new InputError('unknownPart', { name });
    throw new InputError(isStudent ? 'serviceOnlyKontiki' : 'casesNeedFile', { name });
  }
  return available.filter(check => names.some(word => isNamed(check, word)));
}
