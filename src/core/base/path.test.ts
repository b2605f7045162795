import { posix } from 'node:path';
import { expect, test } from 'vitest';
import { PLAIN_PATHS } from './path.ts';

test.each(['/', '/a', '/a/b.c', '/a/.b/c'])("the plain paths agree with Node's on %s", path => {
  expect(PLAIN_PATHS.dirname(path)).toBe(posix.dirname(path));
  expect(PLAIN_PATHS.basename(path)).toBe(posix.basename(path));
  for (const parts of [[], [''], ['x'], ['x/y', 'z'], ['', '/x']])
    expect(PLAIN_PATHS.join(path, ...parts)).toBe(posix.join(path, ...parts));
});
