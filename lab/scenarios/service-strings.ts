// Keys and values that an encoding, a plain object or a test for truthiness can get wrong.

import type { ServiceLab } from '../cluster/service-lab.ts';

/** All ASCII punctuation but `;`, which ends a value, and the white space and letters that need care. */
const TEXTS = [
  ...['a|b,c:d=e&f/g#h', '!$%()*+-<>?@[]^`{}~', '"a" \'b\' \\n \\', '$& $1 %41'],
  ...['a\nb\r\nc\td\0e\x1f', ' a ', 'é 键 😀'],
];
/** `toString` stays unwritten. */
const INHERITED_KEYS = ['constructor', '__proto__', 'hasOwnProperty'];
/** Equal after trimming, a change of case, a conversion to a number, or a cut at a separator. */
const SIMILAR_KEYS = ['k k', 'k k ', 'K K', 'k k;', '-1', '-01'];

/** Writes and reads the strings. Reads them again after `meanwhile`. */
export async function unusualStrings(
  lab: ServiceLab,
  meanwhile?: () => Promise<unknown>,
): Promise<void> {
  const writes = [
    ...TEXTS.map((text, i) => [`value${i}`, `${text};`] as const),
    ...[...TEXTS, ...INHERITED_KEYS, ...SIMILAR_KEYS, ''].map((key, i) => [key, `${i};`] as const),
  ];
  const keys = [...writes.map(([key]) => key), 'emptied', 'toString'];
  const readAll = (): Promise<void> =>
    lab.run(async client => {
      for (const key of keys) await client.get(key);
    });
  await lab.run(async client => {
    for (const [key, value] of writes) {
      await client.append(key, `0.${value}`);
      await client.get(key);
      await client.put(key, value);
    }
    await client.put('emptied', 'full;');
    for (const kind of ['append', 'put'] as const) {
      await client[kind]('emptied', '');
      await client.get('emptied');
    }
  });
  await readAll();
  if (meanwhile === undefined) return;
  await meanwhile();
  await readAll();
}
