import { expect, test } from 'vitest';
import { KontikiError } from '../../../core/base/errors.ts';
import { RefusedError } from '../../node/formats/reply.ts';

/** The query makes the module load again, as in a second bundle. */
const copyOf = (path: string) => import(`${import.meta.dirname}/${path}?copy`);

test('instanceof recognises the errors of a node that another copy of the package opened', async () => {
  const copy = {
    ...(await copyOf('../../../core/base/errors.ts')),
    ...(await copyOf('../../node/formats/reply.ts')),
  };
  expect(copy.KontikiError).not.toBe(KontikiError);
  class Own extends KontikiError {}
  const classesOf = (value: unknown) =>
    [KontikiError, RefusedError, Own].filter(type => value instanceof type);

  expect(classesOf(new copy.KontikiError('TIMEOUT', 'unknown', ''))).toEqual([KontikiError]);
  expect(classesOf(new copy.RefusedError({}))).toEqual([KontikiError, RefusedError]);
  expect(classesOf(new Own('TIMEOUT', 'unknown', ''))).toEqual([KontikiError, Own]);
  expect([new Error(), null, undefined, 'text'].flatMap(classesOf)).toEqual([]);
});
