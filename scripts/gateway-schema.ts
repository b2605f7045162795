// The part of `npm run generate -- codecs` that writes down for the JSON gateway what proto/ says of names and types.

import protobuf from 'protobufjs';
import { loadProto } from '../test/support/proto.ts';

export function gatewaySchema(): string {
  const all = objectsIn(loadProto({ keepCase: true }));
  const messages = all
    .filter(one => one instanceof protobuf.Type)
    .map(type => [type.name, type.fieldsArray.map(fieldText).join(', ')]);
  const enums = all
    .filter(one => one instanceof protobuf.Enum)
    .map(({ name, values }) => [name, values]);
  return `// Written by \`npm run generate\` from proto/. A field is its number, type and name, then "repeated" or "oneof".

export const MESSAGES: Readonly<Record<string, string>> = ${JSON.stringify(Object.fromEntries(messages))};

export const ENUMS: Readonly<Record<string, Readonly<Record<string, number>>>> = ${JSON.stringify(Object.fromEntries(enums))};
`;
}

function objectsIn(space: protobuf.Namespace): protobuf.ReflectionObject[] {
  return space.nestedArray.flatMap(one => [
    one,
    ...(one instanceof protobuf.Namespace ? objectsIn(one) : []),
  ]);
}

function fieldText({ id, type, resolvedType, name, repeated, partOf }: protobuf.Field): string {
  return [id, resolvedType?.name ?? type, name, repeated && 'repeated', partOf && 'oneof']
    .filter(Boolean)
    .join(' ');
}
