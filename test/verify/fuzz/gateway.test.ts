// The bodies of requests to the JSON gateway, for every route and in chunks of any size.

import { expect, test } from 'vitest';
import { StatusError } from '../../../src/etcd/grpc/status.ts';
import { fieldsOf } from '../../../src/etcd/server/gateway/fields.ts';
import { fromJson } from '../../../src/etcd/server/gateway/from-json.ts';
import { JsonObjects } from '../../../src/etcd/server/gateway/json-objects.ts';
import { ROUTES } from '../../../src/etcd/server/gateway/routes.ts';
import { ENUMS, MESSAGES } from '../../../src/etcd/server/gateway/schema.ts';
import { fuzz, type Mutator } from './fuzz.ts';

const BODY_BYTES_MAX = 1024 * 1024;
const SCALARS: Readonly<Record<string, unknown>> = { string: 'a"é', bytes: 'a2V5', bool: true };

function validValue(type: string, mutator: Mutator, depth = 0): unknown {
  if (type in ENUMS) return mutator.pick(Object.keys(ENUMS[type]!));
  if (!(type in MESSAGES)) return SCALARS[type] ?? mutator.pick([7, '7']);
  const fields = depth > 4 ? [] : fieldsOf(type);
  const choice = mutator.pick(fields.filter(({ rule }) => rule === 'oneof'));
  const entries = fields
    .filter(field => field.rule !== 'oneof' || field === choice)
    .map(field => {
      const value = validValue(field.type, mutator, depth + 1);
      return [field.name, field.rule === 'repeated' ? [value] : value];
    });
  return Object.fromEntries(entries);
}

function objectsIn(body: string, chunkBytes: number): string[] {
  const objects = new JsonObjects(BODY_BYTES_MAX);
  const bytes = Buffer.from(body);
  const texts: string[] = [];
  for (let at = 0; at < bytes.length; at += chunkBytes)
    for (const text of objects.take(bytes.subarray(at, at + chunkBytes))) texts.push(text);
  return texts;
}

fuzz('gateway JSON', {
  inputs: 1500,
  make(mutator) {
    const { request } = mutator.pick([...ROUTES.values()]);
    const valid = validValue(request, mutator);
    const body =
      mutator.below(2) === 0
        ? mutator.text(JSON.stringify(valid))
        : String(JSON.stringify(mutator.value(valid)));
    return { request, body, chunkBytes: mutator.pick([1, 7, 65_536]) };
  },
  parse: ({ request, body, chunkBytes }) =>
    objectsIn(body, chunkBytes).map(text => fromJson(request, text)),
  isTyped: error => error instanceof StatusError,
});

test.each([1, 2, 100])('a body may begin with a byte-order mark, in chunks of %i bytes', size => {
  const objects = objectsIn('\ufeff{"key":"\ufeff"}\r\n{}', size).map(text => JSON.parse(text));
  expect(objects).toEqual([{ key: '\ufeff' }, {}]);
  expect(() => objectsIn('{}\ufeff{}', size)).toThrow(StatusError);
});
