import { expect, test } from 'vitest';
import { type RunFlags, settingsOf } from './run.ts';

const settings = (env: Record<string, string>) => settingsOf({ dir: 'data' } as RunFlags, env);

test.each([
  ['build #42', 'build #42'],
  ['#42', '#42'],
  [' "build #42"\r', 'build #42'],
  ['"build" #42', '"build" #42'],
])('KONTIKI_RELEASE=%j is the release %j', (text, release) => {
  const env = { KONTIKI_RELEASE: text, KONTIKI_NAME: 'shop # a comment' };
  expect(settings(env)).toMatchObject({ release, name: 'shop' });
});

test("the node's data is refused at a path with ~", () => {
  expect(() => settings({ KONTIKI_DATA_DIR: '~/node' })).toThrow('--data-dir ~/node begins with ~');
});
