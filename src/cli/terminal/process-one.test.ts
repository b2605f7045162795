import { EventEmitter } from 'node:events';
import { expect, test, vi } from 'vitest';
import { exitOnUnhandledSignals } from './process-one.ts';

function processWith(pid: number) {
  const target = Object.assign(new EventEmitter(), { pid, exit: vi.fn() });
  exitOnUnhandledSignals(target as unknown as NodeJS.Process);
  return target;
}

test('process 1 exits on a signal only while the command has no handler for it', () => {
  const target = processWith(1);
  target.once('SIGTERM', () => {});
  target.emit('SIGTERM');
  expect(target.exit).not.toHaveBeenCalled();
  target.emit('SIGTERM');
  target.emit('SIGINT');
  expect(target.exit.mock.calls).toEqual([[143], [130]]);
});

test('any other process keeps the default action', () => {
  expect(processWith(2).eventNames()).toEqual([]);
});
