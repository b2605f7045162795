import { expect, test, vi } from 'vitest';
import { EMPTY_ROSTER } from '../decisions/roster.ts';
import { FileKeeper } from './file-keeper.ts';

test('a first file that changes after its offer stays in place, and the error says what to stop', async () => {
  const file = {
    path: '/data/app.db',
    find: () => ({ kind: 'foreign', cluster: 0, leftAt: null }),
    hash: async () => 'changed',
    move: vi.fn(),
  };
  const launchers = { a: { offer: { kind: 'file', hash: 'offered' } } };
  const writer = { pointer: { batch: 0 }, write: vi.fn() };
  const keeper = new FileKeeper({
    node: { id: 'a', cluster: 1, members: { list: () => [{ id: 'a' }] } },
    state: { pointer: writer.pointer, roster: { ...EMPTY_ROSTER, launchers } },
    file,
    log: () => {},
  } as never);

  await expect(keeper.prepare(writer as never)).rejects.toThrow(
    'Stop any other program that writes to /data/app.db',
  );
  expect(writer.write).not.toHaveBeenCalled();
  expect(file.move).not.toHaveBeenCalled();
});
