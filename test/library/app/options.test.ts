// The calls of kontiki/app that need no process of their own.

import { describe, expect, test, vi } from 'vitest';
import { invalid } from '../../../src/core/base/check-options.ts';
import { KontikiError } from '../../../src/core/base/errors.ts';
import { clusterErrors, serveRequests } from '../../../src/library/app/index.ts';

test.each([
  ['adminPort', 'x'],
  ['timeoutMs', 0],
  ['file', 'app.db'],
])('serveRequests() refuses the %s %j', async (name, value) => {
  await expect(serveRequests({ health() {} } as never, { [name]: value })).rejects.toThrow(name);
});

test('serveRequests() refuses a node that was not awaited', async () => {
  await expect(serveRequests(Promise.resolve() as never)).rejects.toThrow('await joinCluster()');
});

describe('clusterErrors', () => {
  const lost = new KontikiError('TIMEOUT', 'unknown', 'no answer.');

  function answerTo(error: unknown): string {
    const response = { headersSent: false, writeHead: vi.fn(), end: vi.fn() };
    const next = vi.fn();
    clusterErrors(error, {}, response, next);
    if (next.mock.calls.length > 0) return 'passed on';
    return `${response.writeHead.mock.calls[0]![0]} ${response.end.mock.calls[0]![0]}`;
  }

  test.each([
    ['Knex', lost],
    ['Drizzle', { cause: lost }],
    ['Sequelize', { parent: lost }],
    ['Prisma', { meta: { outcome: 'unknown' } }],
  ])('finds the outcome in an error of %s', (_, error) => {
    expect(answerTo(error)).toBe('503 {"outcome":"unknown"}');
  });

  test("answers Prisma's own timeout without an outcome", () => {
    expect(answerTo({ code: 'P2028' })).toBe('503 {}');
  });

  test.each([new Error('a bug'), invalid('a wrong option.'), null])('passes %s on', error => {
    expect(answerTo(error)).toBe('passed on');
  });
});
