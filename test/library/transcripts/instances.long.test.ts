// `npx vitest run test/core/transcripts --update` records what the instances do now: read the difference.

import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { play } from './play.ts';

const files = readdirSync(import.meta.dirname).filter(name => name.endsWith('.txt'));

test.each(files)('instances: %s', async file => {
  const text = readFileSync(join(import.meta.dirname, file), 'utf8');
  await expect(play(text)).toMatchFileSnapshot(file);
});
