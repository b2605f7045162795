// The types and parsers of the flags of `kontiki sim`.

import { parseCount } from '../terminal/values.ts';

export const STACKS = ['core', 'kv', 'node'] as const;
const WORKERS_MAX = 64;
export const MINUTES_MAX = 7 * 24 * 60;

export interface SeedRange {
  readonly first: number;
  readonly last: number;
}

/** The value of --plan: either a name or settings. */
export interface GivenPlan {
  readonly name?: string;
  readonly settings?: Readonly<Record<string, unknown>>;
}

export interface SimFlags {
  readonly seed?: number;
  readonly seeds?: SeedRange;
  readonly minutes?: number;
  readonly hours?: number;
  readonly workers: number;
  readonly stack?: (typeof STACKS)[number];
  /** Settings, or the name of a plan. Validated once the simulator is loaded. */
  readonly plan?: GivenPlan;
  readonly faults?: readonly number[];
  readonly operations?: readonly number[];
  readonly shrink: boolean;
  readonly twice: boolean;
  readonly trace?: string;
  readonly html?: string;
  readonly open: boolean;
  readonly json: boolean;
}

/** Parses a seed or a range of seeds: `7` or `1-500`. */
export function parseSeeds(text: string): SeedRange {
  const [first = '', last = first, ...more] = text.split('-');
  const range = { first: parseCount(first), last: parseCount(last) };
  if (more.length > 0 || range.last < range.first) {
    throw new Error('expected a range like 1-500, with the smaller number first');
  }
  return range;
}

/** Parses a list of numbers: `3,7,12`, or `none`. */
export function parseNumbers(text: string): readonly number[] {
  return text === 'none' ? [] : text.split(',').map(parseCount);
}

/** Parses a plan: a name such as `usual`, or settings as JSON. */
export function parsePlan(text: string): GivenPlan {
  if (/^[a-z][a-z-]*$/.test(text) && text !== 'null') return { name: text };
  let plan: unknown;
  try {
    plan = JSON.parse(text);
  } catch (error) {
    throw new Error(`a plan is a JSON object: ${(error as Error).message}`);
  }
  if (typeof plan !== 'object' || plan === null || Array.isArray(plan)) {
    throw new Error('a plan is a JSON object, like {"nodes":3,"classes":["crash"]}');
  }
  return { settings: plan as Readonly<Record<string, unknown>> };
}

export function parseTime(text: string, max: number): number {
  const value = Number(text);
  if (!/^\d+(\.\d+)?$/.test(text) || value <= 0 || value > max) {
    throw new Error(`expected a number above 0, at most ${max}`);
  }
  return value;
}

export function parseWorkers(text: string): number {
  const value = parseCount(text);
  if (value < 1 || value > WORKERS_MAX) throw new Error(`expected 1 to ${WORKERS_MAX}`);
  return value;
}
