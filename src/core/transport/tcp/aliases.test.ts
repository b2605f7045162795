import { expect, test, vi } from 'vitest';
import { Aliases } from './aliases.ts';

test('a name is the place of the address that it resolves to, at the same port only', async () => {
  const aliases = new Aliases();
  const others = ['127.0.0.2:1', '127.0.0.1:2', '', '127.0.0.1:1'];
  const verdicts = () => others.map(other => aliases.areSame('localhost:1', other));
  await vi.waitFor(() => expect(verdicts()).toEqual([false, false, false, true]), 15_000);
});
