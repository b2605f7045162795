// Seeded mutation of valid inputs. Each input must give a result or a typed error, and a failure names its seed.
//
// KONTIKI_FUZZ_ROUNDS multiplies the number of inputs; `npm run proof -- fuzz` sets it, and a small heap. An input
// that needs unbounded time runs into the time limit of its test, one that needs unbounded memory ends the process.

import { inspect } from 'node:util';
import { expect, test } from 'vitest';
import { seededRandom } from '../../../src/verify/check/generate.ts';

const ROUNDS = Number(process.env['KONTIKI_FUZZ_ROUNDS'] ?? 1);
const ROUND_MS_MAX = 20_000;
/** In later rounds, a repeated piece is long enough to show quadratic time. */
const REPEATS = ROUNDS > 1 ? [2, 70, 300, 300, 50_000] : [2, 70, 300];

const TOKENS = [
  ...'"\'\\{}[](),:;#&*!|>-= \t\r\n\0\ufeff\u2028\ud800é😀',
  ...[
    '-1',
    '1e999',
    '0x',
    '9007199254740993',
    'null',
    'nil',
    '__proto__',
    'toString',
    '\\u',
    '\\x',
  ],
];
const VALUES: readonly unknown[] = [
  ...[null, undefined, true, -1, 0, 0.5, 2 ** 53, Number.NaN, '', 'constructor', '1e3', 'AQ=='],
  ...[[], [null], [[]], {}, { toString: 1 }, { length: 1e9 }, new Map([[null, null]])],
];

export class Mutator {
  readonly #random: () => number;

  constructor(seed: number) {
    this.#random = seededRandom(seed);
  }

  below(limit: number): number {
    return Math.floor(this.#random() * limit);
  }

  pick<T>(items: readonly T[]): T {
    return items[this.below(items.length)]!;
  }

  /** Inserts, deletes, repeats or cuts off, up to three times. */
  text(sample: string, moreTokens: readonly string[] = []): string {
    let text = sample;
    for (let edits = 1 + this.below(3); edits > 0; edits--) {
      const at = this.below(text.length + 1);
      const end = at + this.below(8);
      const token = this.pick([...TOKENS, ...moreTokens]);
      const edit = this.pick([
        () => token + text.slice(at),
        () => token + text.slice(end),
        () => text.slice(end),
        () => this.pick([token, text.slice(at, end)]).repeat(this.pick(REPEATS)) + text.slice(at),
        () => (this.below(3) === 0 ? '' : text.slice(at)),
      ]);
      text = text.slice(0, at) + edit();
    }
    return text;
  }

  /** Returns a copy in which one value, at any depth, is replaced. */
  value(sample: unknown): unknown {
    if (typeof sample !== 'object' || sample === null || this.below(8) === 0)
      return this.pick(VALUES);
    if (sample instanceof Map) {
      const key = this.pick([...sample.keys()]);
      return new Map(sample).set(key, this.value(sample.get(key)));
    }
    const key = this.pick(Object.keys(sample)) ?? 0;
    const copy = Array.isArray(sample) ? [...sample] : { ...sample };
    return Object.assign(copy, { [key]: this.value(Reflect.get(sample, key)) });
  }
}

interface Target<Input> {
  /** In each round. */
  readonly inputs: number;
  make(mutator: Mutator): Input;
  /** Returns null for an input that is refused without an error. */
  parse(input: Input): unknown;
  isTyped?(error: unknown): boolean;
}

export function fuzz<Input>(name: string, target: Target<Input>): void {
  const title = `${name}: every input gives a result or a typed error`;
  test(title, { timeout: ROUNDS * ROUND_MS_MAX }, async () => {
    const outcomes = new Set<string>();
    for (let seed = 1; seed <= target.inputs * ROUNDS; seed++)
      outcomes.add(await outcomeOf(target, seed));
    // If all inputs were refused, the mutations would never reach the inner parts of the parser.
    expect([...outcomes].sort()).toEqual(['accepted', 'refused']);
  });
}

async function outcomeOf<Input>(target: Target<Input>, seed: number): Promise<string> {
  const input = target.make(new Mutator(seed));
  try {
    return (await target.parse(input)) === null ? 'refused' : 'accepted';
  } catch (cause) {
    if (target.isTyped?.(cause)) return 'refused';
    throw new Error(`seed ${seed}: ${inspect(input, { depth: 6, maxStringLength: 600 })}`, {
      cause,
    });
  }
}
