// Shows a value as text, JSON or hexadecimal, and the difference between two values.

import { diffLines } from 'diff';
import type { JSX } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import type { Base64, KeyVersion } from '../../src/shared/console/api.ts';
import { bytesOf, display, hexLines, indentJson, textOf, visible } from './bytes.ts';
import { size, words } from './language.ts';

export type Format = 'text' | 'json' | 'hex';

const CONTEXT_LINES = 2;
const EDITS_MAX = 1000;

/** The value in each format that suits it, the best one first. */
function renderings(value: Base64, isCut = false): Map<Format, () => string> {
  const bytes = bytesOf(value);
  const text = textOf(bytes);
  const json = text === null ? null : indentJson(text);
  const asText = ['text', () => display(bytes, true, isCut)] as const;
  const asHex = ['hex', () => hexLines(bytes, true)] as const;
  if (json !== null)
    return new Map<Format, () => string>([['json', () => visible(json, true)], asText, asHex]);
  return new Map<Format, () => string>(text !== null || isCut ? [asText, asHex] : [asHex, asText]);
}

export function FormatChoice<Choice extends Format>(props: {
  readonly formats: readonly Choice[];
  readonly chosen: Choice;
  onChoose(format: Choice): void;
}): JSX.Element {
  return (
    <div class="choice" role="group" aria-label={words.value.format}>
      {props.formats.map(format => (
        <button
          key={format}
          type="button"
          aria-pressed={format === props.chosen}
          onClick={() => props.onChoose(format)}
        >
          {words.value.formats[format]}
        </button>
      ))}
    </div>
  );
}

export function isCut({ value, valueBytes }: KeyVersion): boolean {
  return atob(value).length < valueBytes;
}

export function Value({ version }: { readonly version: KeyVersion }): JSX.Element {
  const [wish, setWish] = useState<Format | null>(null);
  const all = useMemo(() => renderings(version.value, isCut(version)), [version.value]);
  const format = wish !== null && all.has(wish) ? wish : [...all.keys()][0]!;
  const text = useMemo(() => all.get(format)!(), [all, format]);
  const w = words.value;
  if (version.valueBytes === 0) return <p class="empty">{w.emptyValue}</p>;
  const formats = (['text', 'json', 'hex'] as const).filter(one => all.has(one));
  return (
    <>
      <FormatChoice formats={formats} chosen={format} onChoose={setWish} />
      <pre class={`value ${format}`} tabIndex={0} role="group" aria-label={w.value}>
        {text}
      </pre>
      {isCut(version) && <p class="notice">{w.truncated(size(atob(version.value).length))}</p>}
    </>
  );
}

type Line = readonly [sign: '+' | '-' | ' ', text: string];

/** Null if the values differ too much. Uses the best format that both have and that shows a difference. */
function difference(before: Base64, after: Base64): Line[] | null {
  const old = renderings(before);
  const current = renderings(after);
  const texts = [...current.keys()]
    .filter(format => before === '' || old.has(format))
    .map(format => [old.get(format)?.() ?? '', current.get(format)!()] as const);
  const [a, b] = texts.find(([x, y]) => x !== y) ?? ['', ''];
  const parts = diffLines(a && `${a}\n`, b && `${b}\n`, {
    maxEditLength: a ? EDITS_MAX : Infinity,
  });
  if (parts === undefined) return null;
  return parts.flatMap(({ added, removed, value }, at): Line[] => {
    const lines = value.slice(0, -1).split('\n');
    if (added || removed) return lines.map(line => [added ? '+' : '-', line]);
    const head = at === 0 ? [] : lines.slice(0, CONTEXT_LINES);
    const tail = at === parts.length - 1 ? [] : lines.slice(-CONTEXT_LINES);
    const kept = head.length + tail.length + 1 >= lines.length ? lines : [...head, '…', ...tail];
    return kept.map(line => [' ', line]);
  });
}

export function Difference({ before, after }: { before: Base64; after: Base64 }): JSX.Element {
  const lines = useMemo(() => difference(before, after), [before, after]);
  const w = words.value;
  if (before === after) return <p class="soft">{after === '' ? w.emptyValue : w.unchanged}</p>;
  if (lines === null) return <p class="soft">{w.tooDifferent}</p>;
  return (
    <pre class="value difference" tabIndex={0} role="group" aria-label={w.value}>
      {lines.map(([sign, text], i) => (
        <span key={i} class={{ '+': 'added', '-': 'removed', ' ': '' }[sign]}>
          {`${sign} ${text}\n`}
        </span>
      ))}
    </pre>
  );
}
