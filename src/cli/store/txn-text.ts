// The text form of a transaction: conditions, then what is done if all hold, then what is done if not,
// with an empty line between. The words are those of etcdctl's transactions.
//
//     version("greeting") = 1
//     value("lock") = "free"
//
//     put greeting "good morning"
//     del lock
//
//     get lock

import type { Compare, RequestOp, TxnRequest } from '../../etcd/api/kv.ts';
import {
  type Bytes,
  op,
  prefixRange,
  type Relation,
  textOf,
  when,
} from '../../etcd/client/operations.ts';
import { printable } from '../terminal/table.ts';
import { parseCount } from '../terminal/values.ts';
import { unescapeWord } from './txn-escapes.ts';

/** A syntax error, with its line number. */
export class TxnTextError extends Error {
  constructor(line: number, text: string) {
    super(`line ${line}: ${text}`);
    this.name = 'TxnTextError';
  }
}

export type Target = 'version' | 'create' | 'mod' | 'value' | 'lease';

const TARGETS: Readonly<Record<string, Target>> = {
  version: 'version',
  ver: 'version',
  create: 'create',
  c: 'create',
  mod: 'mod',
  m: 'mod',
  value: 'value',
  val: 'value',
  lease: 'lease',
};

export function targetOf(name: string): Target | null {
  return Object.hasOwn(TARGETS, name) ? TARGETS[name]! : null;
}

/** Builds a comparison. Numbers are non-negative integers and lease ids are hexadecimal. Throws an Error. */
export function comparison(
  target: Target,
  key: Bytes,
  relation: Relation,
  operand: Bytes,
): Compare {
  const value = asText(operand);
  switch (target) {
    case 'version':
      return when.version(key, relation, parseCount(value));
    case 'create':
      return when.createRevision(key, relation, parseCount(value));
    case 'mod':
      return when.modRevision(key, relation, parseCount(value));
    case 'value':
      return when.value(key, relation, operand);
    case 'lease':
      if (!/^[0-9a-f]{1,16}$/i.test(value)) throw new Error('a lease is a hexadecimal number');
      return when.lease(key, relation, BigInt.asIntN(64, BigInt(`0x${value}`)));
  }
}

/** Parses a transaction in text form. Throws a TxnTextError. */
export function parseTxnText(text: string): TxnRequest {
  const sections: { line: number; text: string }[][] = [[], [], []];
  let section = 0;
  text.split(/\r?\n/).forEach((raw, i) => {
    const line = { line: i + 1, text: raw.trim() };
    if (line.text.startsWith('#')) return;
    // The first empty line ends the conditions and the second ends the success branch. Trailing ones are ignored.
    if (line.text === '') section += 1;
    else if (section > 2) throw new TxnTextError(line.line, 'there are three sections at the most');
    else sections[section]!.push(line);
  });
  const [compares, success, failure] = sections;
  return {
    compare: compares!.map(line => parseCompare(line.line, line.text)),
    success: success!.map(line => parseOp(line.line, line.text)),
    failure: failure!.map(line => parseOp(line.line, line.text)),
  };
}

const BEFORE_KEY = /^(\w+)\s*\(\s*/;
const AFTER_KEY = /^\s*\)\s*(=|!=|<|>)(.+)$/s;

function parseCompare(line: number, text: string): Compare {
  const [head = '', name] = BEFORE_KEY.exec(text) ?? [];
  const rest = text.slice(head.length);
  const key = rest.slice(0, rest.startsWith('"') ? wordEnd(rest) : rest.search(/["\s)]|$/));
  const [, relation, value] = AFTER_KEY.exec(rest.slice(key.length)) ?? [];
  if (name === undefined || key === '' || relation === undefined) {
    throw new TxnTextError(line, 'a condition looks like version("key") = 1');
  }
  const target = targetOf(name);
  if (target === null) {
    throw new TxnTextError(line, `${name} is not one of version, create, mod, value, lease`);
  }
  const values = words(line, value!);
  if (values.length !== 1) throw new TxnTextError(line, 'one value is expected');
  const [keyWord] = words(line, key);
  try {
    return comparison(target, keyWord!, relation as Relation, values[0]!);
  } catch (error) {
    throw new TxnTextError(line, (error as Error).message);
  }
}

function parseOp(line: number, text: string): RequestOp {
  const [first, ...args] = words(line, text);
  const name = asText(first!);
  const prefix = args.includes('--prefix');
  const operands = args.filter(arg => arg !== '--prefix');
  const [key, value] = operands;
  const expect = (count: number, form: string) => {
    if (operands.length !== count) throw new TxnTextError(line, `expected ${form}`);
  };
  switch (name) {
    case 'put':
      expect(2, 'put KEY VALUE');
      if (prefix) throw new TxnTextError(line, 'put takes no --prefix');
      return op.put(key!, value!);
    case 'get':
      expect(1, 'get KEY [--prefix]');
      return op.get(prefix ? prefixRange(key!) : key!);
    case 'del':
      expect(1, 'del KEY [--prefix]');
      return op.delete(prefix ? prefixRange(key!) : key!);
    default:
      throw new TxnTextError(line, `${printable(name)} is not one of put, get, del`);
  }
}

/** Splits as a shell does. Only double quotes have escapes, and a word with escapes is returned as bytes. */
function words(line: number, text: string): Bytes[] {
  const found: Bytes[] = [];
  for (let rest = text.trim(); rest !== '';) {
    const end = wordEnd(rest);
    if (end === 0 || /\S/.test(rest.charAt(end)))
      throw new TxnTextError(line, 'a quote is not closed, or text follows it');
    found.push(unquoted(line, rest.slice(0, end)));
    rest = rest.slice(end).trimStart();
  }
  return found;
}

/** The length of the first word, or 0 if its quote is not closed. */
function wordEnd(text: string): number {
  if (text.startsWith("'")) return text.indexOf("'", 1) + 1;
  if (!text.startsWith('"')) return text.search(/[\s"']|$/);
  for (let at = 1; at < text.length; at += text[at] === '\\' ? 2 : 1)
    if (text[at] === '"') return at + 1;
  return 0;
}

function unquoted(line: number, word: string): Bytes {
  if (word.startsWith("'")) return word.slice(1, -1);
  if (!word.startsWith('"')) return word;
  try {
    return word.includes('\\') ? unescapeWord(word.slice(1, -1)) : word.slice(1, -1);
  } catch (error) {
    throw new TxnTextError(line, (error as Error).message);
  }
}

function asText(word: Bytes): string {
  return typeof word === 'string' ? word : textOf(word);
}
