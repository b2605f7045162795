// Estimates the memory that the fields of a student's object hold. Variables of closures and modules are not counted.

import { type Runtime, Session } from 'node:inspector';

const VALUE_BYTES = 8;
const PASSED = 'kontiki.lab.inspected';

type Field = readonly [name: string, value: unknown];

/** Returns the bytes that are reachable from each field, including the private ones. */
export function sizesOfFields(root: object): Map<string, number> {
  const seen = new Set<unknown>([root]);
  const sizeOf = (start: unknown): number => {
    const values = [start];
    let bytes = 0;
    for (const value of values) {
      bytes += VALUE_BYTES + (typeof value === 'string' ? value.length : 0);
      if (typeof value !== 'object' || value === null || seen.has(value)) continue;
      seen.add(value);
      for (const child of childrenOf(value)) values.push(child);
    }
    return bytes;
  };
  return new Map(fieldsOf(root).map(([name, value]) => [name, sizeOf(value)]));
}

function childrenOf(value: object): Iterable<unknown> {
  if (value instanceof Map || value instanceof Set) return value;
  // A timer of the lab leads to the whole simulation.
  if ('refresh' in value && 'unref' in value) return [];
  const isPlain = Array.isArray(value) || value.constructor === Object || value instanceof Promise;
  return isPlain ? Object.values(value) : fieldsOf(value).map(([, field]) => field);
}

/** Only the inspector can read `#private` fields. It answers synchronously in its own thread. */
function fieldsOf(value: object): Field[] {
  const fields: Field[] = Object.entries(value);
  const session = new Session();
  const post = <Result>(method: string, parameters: object): Result => {
    let answer: unknown;
    session.post(method, parameters, (error, result) => (answer = error ?? result));
    if (answer instanceof Error) throw answer;
    return answer as Result;
  };
  const idOf = (object: object): string | undefined => {
    Reflect.set(globalThis, PASSED, object);
    const expression = `globalThis['${PASSED}']`;
    return post<Runtime.EvaluateReturnType>('Runtime.evaluate', { expression }).result.objectId;
  };
  session.connect();
  try {
    const { privateProperties = [] } = post<{ privateProperties?: Runtime.PropertyDescriptor[] }>(
      'Runtime.getProperties',
      { objectId: idOf(value), ownProperties: true },
    );
    for (const { name, value: remote } of privateProperties) {
      post('Runtime.callFunctionOn', {
        objectId: idOf(fields),
        functionDeclaration: 'function (name, value) { this.push([name, value]); }',
        arguments: [{ value: name }, { objectId: remote?.objectId, value: remote?.value }],
      });
    }
    return fields;
  } finally {
    session.disconnect();
    Reflect.deleteProperty(globalThis, PASSED);
  }
}
