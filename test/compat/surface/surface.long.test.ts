// What programs and people use of this package stays: the texts beside this test say what that is, at each released
// commit and now. `npm run generate -- surface` writes the present one anew.

import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { declarationsIn } from '../../../scripts/surface/declaration-parts.ts';
import { narrowed } from '../../../scripts/surface/narrowed.ts';
import { type Surface, textOfChange, without } from '../../../scripts/surface/surface-text.ts';
import { NOW, presentSurface, releases, writtenSurface } from '../../../scripts/surface/written.ts';
import { DECIDED } from './decided.ts';

const names = [...releases(), NOW];
const written = names.map((_, i) => writtenSurface(names.slice(0, i + 1)));
let present: Surface;
/** What each of these has and the present one lacks. */
let gone: string[][];

beforeAll(async () => {
  present = await presentSurface(join(import.meta.dirname, '../../..'));
  const types = declarationsIn(present);
  // Nothing has to be found out of a surface that is the same.
  const changed = written.map(declarationsIn).map(older => (older === types ? '' : older));
  const narrower = narrowed(types, changed);
  gone = written.map((older, i) => [...narrower[i]!, ...lacking(older)]);
}, 300_000);

/** Of what is no type. */
function lacking(older: Surface): string[] {
  return [...older].flatMap(([heading, items]) => {
    if (declarationsIn(new Map([[heading, items]])) !== '') return [];
    const kept = present.get(heading);
    const missing = kept === undefined ? [''] : without(items, kept);
    return missing.map(item => `${heading} ${item}`.trim()).map(name => `${name} is gone`);
  });
}

test('the surface is the written one: `npm run generate -- surface` writes it anew', () => {
  expect(gone.at(-1), 'gone or narrower').toEqual([]);
  expect(textOfChange(written.at(-1)!, present)).toBe('');
});

test.each(releases())('programs written against %s go on', name => {
  const facts = gone[names.indexOf(name)]!;
  expect(facts.filter(fact => DECIDED[fact] === undefined)).toEqual([]);
});

test('nothing is decided that has not changed', () => {
  const facts = new Set(gone.slice(0, -1).flat());
  expect(Object.keys(DECIDED).filter(fact => !facts.has(fact))).toEqual([]);
});

test('the comparison tells what breaks a program from what does not', () => {
  const older = `
    export type Gone = 1;
    interface Options {
      mayBe?: 1; must: 1; went?: 1; kind: 'a' | 'b'; more: 'a';
      told(a: 1, b: 2): void;
    }
    interface Answer { says: 'a'; less: 1; whole: { a: 1 }; went: 1 }
    export declare class Client {
      ask(options: Options): Promise<Answer>;
      call(a: 1): 2;
      fewer(a: 1, b?: 2): 2;
      also(): 3;
      [Symbol.dispose](): void;
    }
    export declare function overloaded(a: 1): 2;`;
  const newer = `
    interface Options {
      mayBe: 1; must: 1; new?: 1; needed: 1; kind: 'a'; more: 'a' | 'b' | 7;
      told(a: 1): void;
    }
    interface Answer { says: 'a' | 'b'; less?: 1; whole: { a: 1 } | null; more: 1 }
    export declare class Client {
      ask(options: Options): Promise<Answer>;
      call(a: 1, b: 5): 2;
      fewer(a: 1): 2;
      also(b?: 5): 3;
      [Symbol.dispose](): void;
    }
    export declare function overloaded(a: string): 3;
    export declare function overloaded(a: 1): 2;`;
  expect(narrowed(newer, [older])[0]).toEqual([
    'Answer.less may be missing',
    'Answer.went is gone',
    'Answer.whole can be null',
    'Client.call() needs b',
    'Client.fewer() does not take b',
    'Gone is gone',
    'Options.kind can\'t be "b"',
    'Options.mayBe is required',
    'Options.needed is required',
    'Options.told() is not given b',
    'Options.went is not taken',
  ]);
});

test('a result may become a part of its type parameter, and nothing more', () => {
  const textOf = (narrower: string, wider: string) => `
    type Part<T, K> = K extends string ? Extract<T, K> : T;
    type More<T, K> = K extends string ? null : T;
    export declare class Box<T> { narrower<K>(): ${narrower}; wider<K>(): ${wider} }`;
  expect(narrowed(textOf('Part<T, K>', 'More<T, K>'), [textOf('T', 'T')])).toEqual([
    ['Box.wider() can be More<T, K>'],
  ]);
});
