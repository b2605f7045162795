// Lazily parses the field lists of messages from schema.ts.

import { MESSAGES } from './schema.ts';

export interface Field {
  readonly number: number;
  /** A scalar type of protobuf, or the name of an enum or a message. */
  readonly type: string;
  readonly name: string;
  readonly camelName: string;
  readonly rule: string | undefined;
}

const known = new Map<string, readonly Field[]>();

export function fieldsOf(message: string): readonly Field[] {
  if (!known.has(message))
    known.set(message, MESSAGES[message]!.split(', ').filter(Boolean).map(fieldOf));
  return known.get(message)!;
}

function fieldOf(text: string): Field {
  const [number, type = '', name = '', rule] = text.split(' ');
  const camelName = name.replace(/_(\w)/g, (_, letter: string) => letter.toUpperCase());
  return { number: Number(number), type, name, camelName, rule };
}
