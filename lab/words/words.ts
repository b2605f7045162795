// The texts of the lab in each language. `{name}` is a placeholder.

import {
  type Activity,
  type Cause,
  type Details,
  type Failure,
  type FailureKind,
  type LabRule,
  serverName,
} from '../cluster/failure.ts';
import type { InputErrorKind } from '../command/input-error.ts';
import { EN } from './en.ts';
import { ZH } from './zh.ts';

type Label =
  | 'problem'
  | 'cause'
  | 'rule'
  | 'layer'
  | 'server'
  | 'client'
  | 'event'
  | 'repeat'
  | 'show'
  | 'prints';

export interface Words {
  /** `{server}` is the server that failed. The other placeholders are the failure's details. */
  readonly failures: Readonly<Record<FailureKind, string>>;
  readonly causes: Readonly<Record<Cause['kind'], string>>;
  readonly layers: Readonly<Record<'raft' | 'service' | 'reference', string>>;
  readonly rules: Readonly<Record<LabRule, string>>;
  readonly activities: Readonly<Record<Activity['kind'], string>>;
  readonly inputErrors: Readonly<Record<InputErrorKind, string>>;
  /** Padded to one width. */
  readonly labels: Readonly<Record<Label, string>>;
  readonly figures: string;
  readonly cases: string;
  readonly smallestCase: string;
  readonly operations: string;
  readonly answeredBy: string;
  readonly inLog: string;
  readonly repliesTo: string;
  readonly casesSkipped: string;
  readonly caseNotShown: string;
  readonly seed: string;
  readonly failedAt: string;
  readonly passed: string;
  readonly playground: string;
  readonly usage: string;
}

export const WORDS = { en: EN, zh: ZH } as const;
export type Language = keyof typeof WORDS;

export function fill(text: string, details: Details): string {
  return text.replace(/\{(\w+)\}/g, (whole, name: string) => String(details[name] ?? whole));
}

export function describeFailure(words: Words, { kind, details, server }: Failure): string {
  const named = server === undefined ? {} : { server: serverName(server) };
  return fill(words.failures[kind], { ...details, ...named });
}

export function describeCause(words: Words, { cause }: Failure): string | null {
  return cause === undefined ? null : fill(words.causes[cause.kind], cause.details);
}
