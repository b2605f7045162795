// `npx vitest run test/core/transcripts --update` writes down what the nodes do now: read the difference.

import { readdirSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { play } from './play.ts';

for (const file of readdirSync(import.meta.dirname).filter(name => name.endsWith('.txt'))) {
  test(`the members do what ${file} says`, async () => {
    const script = readFileSync(new URL(file, import.meta.url), 'utf8');
    const played = await play(script);
    await expect(played).toMatchFileSnapshot(file);
  });
}
