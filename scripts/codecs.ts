// `npm run generate -- codecs`: writes the codecs of the messages in src/etcd/api, one file for each file of messages,
// from their interfaces (names, order of the fields, number or bigint) and from proto/ (field numbers and
// types). Messages with a oneof, and those with a bound of their own, are coded by hand.

import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import protobuf from 'protobufjs';
import ts from 'typescript';
import { loadProto, nameInCode } from '../test/support/proto.ts';
import { gatewaySchema } from './gateway-schema.ts';

const root = join(import.meta.dirname, '..');
const FILES = [
  'auth',
  'auth-roles',
  'cluster',
  'common',
  'concurrency',
  'health',
  'kv',
  'lease',
  'maintenance',
  'store',
  'watch',
];
const BY_HAND = new Set(['Compare', 'TxnRequest', 'TxnResponse']);
/** Their empty messages are asked for elsewhere. */
const WITH_EMPTY = new Set([
  'RangeRequest',
  'PutRequest',
  'DeleteRangeRequest',
  'WatchCreateRequest',
]);
/** Several messages of one shape have one interface. */
const SHAPES: Readonly<Record<string, string>> = {
  HeaderOnlyResponse: 'CompactionResponse',
  MembersResponse: 'MemberListResponse',
};
/** Numbers from 2^53 on are read as the last one before; hashes have 32 bits. */
const NUMBER_READS: Readonly<Record<string, string>> = {
  int32: 'r.int()',
  int64: 'r.int()',
  uint32: 'r.uint32()',
  uint64: 'r.uint()',
};

interface Field {
  readonly name: string;
  readonly number: number;
  /** An expression for "not set". */
  readonly none: string;
  readonly write: string;
  readonly read: string;
}

interface Message {
  readonly name: string;
  readonly fields: readonly Field[];
}

/** The files by their paths, formatted. */
export function codecs(): Map<string, string> {
  const proto = loadProto();
  const files = new Map<string, string>();
  const homes = new Map<string, string>();
  const messages = new Map(FILES.map(file => [file, messagesOf(file, proto)]));
  for (const [file, list] of messages) for (const { name } of list) homes.set(name, file);
  for (const [file, list] of messages) {
    const path = `src/etcd/api/${file}-codec.ts`;
    files.set(path, formatted(path, fileOf(file, list, homes)));
  }
  const schema = 'src/etcd/server/gateway/schema.ts';
  return files.set(schema, formatted(schema, gatewaySchema()));
}

function messagesOf(file: string, proto: protobuf.Root): Message[] {
  const path = join(root, 'src/etcd/api', `${file}.ts`);
  const source = ts.createSourceFile(path, readFileSync(path, 'utf8'), ts.ScriptTarget.Latest);
  const messages: Message[] = [];
  for (const node of source.statements) {
    if (!ts.isInterfaceDeclaration(node) || BY_HAND.has(node.name.text)) continue;
    const { text: name } = node.name;
    const type = proto.lookupType(SHAPES[name] ?? name);
    const numbered = new Map(type.fieldsArray.map(field => [nameInCode(field.name), field]));
    const fields = node.members.filter(ts.isPropertySignature).map(member => {
      const field = numbered.get(member.name.getText(source));
      if (field === undefined)
        throw new Error(`${name}.${member.name.getText(source)}: not in proto/`);
      return fieldOf(member.name.getText(source), member.type!.getText(source), field);
    });
    if (fields.length !== numbered.size) throw new Error(`${name}: a field of proto/ is missing`);
    messages.push({ name, fields });
  }
  return messages;
}

function fieldOf(name: string, type: string, { id: number, ...field }: protobuf.Field): Field {
  const m = `m.${name}`;
  const isEnum = field.resolvedType instanceof protobuf.Enum;
  const [none, writer, read] = ((): [string, string, string] => {
    switch (type) {
      case 'boolean':
        return ['false', 'bool', 'r.bool()'];
      case 'string':
        return ["''", 'string', 'r.string()'];
      case 'Uint8Array':
        return ['EMPTY_BYTES', 'bytes', 'r.bytes()'];
      case 'bigint':
        return ['0n', 'id', `r.${field.type}()`];
      case 'number':
        return ['0', 'int', isEnum ? 'r.enum()' : NUMBER_READS[field.type]!];
      case 'string[]':
        return ['[]', 'strings', `${m}.push(r.string())`];
      case 'Uint8Array[]':
        return ['[]', 'embeddedList', `${m}.push(r.bytes())`];
      case 'number[]':
        return ['[]', 'packedInts', `r.enums(${m})`];
      default:
        return type.endsWith('[]')
          ? ['[]', 'messages', `${m}.push(r.message(decode${type.slice(0, -2)}))`]
          : ['null', 'message', `r.message(decode${type.replace(' | null', '')})`];
    }
  })();
  const encoder = writer.startsWith('message')
    ? `, encode${type.replace(/\[\]| \| null/, '')}`
    : '';
  const write = `w.${writer}(${number}, ${m}${encoder});`;
  return { name, number, none, write, read: none === '[]' ? `${read};` : `${m} = ${read};` };
}

function fileOf(file: string, messages: readonly Message[], homes: Map<string, string>): string {
  const body = messages.map(codecOf).join('\n');
  const imported = new Map<string, Set<string>>();
  for (const [, name] of body.matchAll(/(?:en|de)code(\w+)/g)) {
    const home = homes.get(name!)!;
    if (home === file) continue;
    const names = imported.get(home) ?? new Set();
    imported.set(home, names.add(`decode${name}`).add(`encode${name}`));
  }
  const lines = [
    `// Written by \`npm run generate -- codecs\` from ${file}.ts and proto/; not to be changed by hand.`,
    '',
    ...[...imported].map(([home, names]) => `import { ${[...names]} } from './${home}-codec.ts';`),
    `import type { ${messages.map(({ name }) => name)} } from './${file}.ts';`,
    `import { ${body.includes('EMPTY_BYTES') ? 'EMPTY_BYTES, ' : ''}type ProtoReader, readerOf } from './proto-reader.ts';`,
    "import type { ProtoWriter } from './proto-writer.ts';",
    '',
  ];
  return lines.join('\n') + body;
}

/** Encoders write the last field first, because lengths are known only then (proto-writer.ts). */
function codecOf({ name, fields }: Message): string {
  const inOrder = fields.toSorted((a, b) => a.number - b.number);
  const empty = `{ ${fields.map(field => `${field.name}: ${field.none}`).join(', ')} }`;
  const hasEmpty = WITH_EMPTY.has(name);
  const [only, ...others] = inOrder;
  const cases = inOrder.map(({ number, read }) => `case ${number}: ${read} break;`);
  return `
${hasEmpty ? `export function empty${name}(): ${name} { return ${empty}; }\n` : ''}
export function encode${name}(m: ${name}, w: ProtoWriter): void {
${inOrder
  .map(field => field.write)
  .toReversed()
  .join('\n')}
}

export function decode${name}(source: Uint8Array | ProtoReader): ${name} {
const r = readerOf(source);
const m: ${name} = ${hasEmpty ? `empty${name}()` : empty};
let field: number;
while ((field = r.next()) !== 0) {
${
  others.length === 0
    ? `if (field === ${only!.number}) ${only!.read}\nelse r.skip();`
    : `switch (field) { ${cases.join('\n')} default: r.skip(); }`
}
}
return m;
}
`;
}

function formatted(path: string, text: string): string {
  const args = ['check', '--write', `--stdin-file-path=${path}`];
  const { status, stdout, stderr } = spawnSync(join(root, 'node_modules', '.bin', 'biome'), args, {
    cwd: root,
    input: text,
    encoding: 'utf8',
  });
  if (status !== 0) throw new Error(`${path}: ${stderr}\n${text}`);
  return stdout;
}

if (process.argv[1] === import.meta.filename) {
  for (const [path, text] of codecs()) writeFileSync(join(root, path), text);
}
