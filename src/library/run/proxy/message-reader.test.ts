// The framing of requests and answers, on mutated messages, against Node's own parser.

import * as http from 'node:http';
import { Duplex } from 'node:stream';
import { setImmediate as settle } from 'node:timers/promises';
import { describe, expect, test } from 'vitest';
import { Dice } from '../../../../test/support/dice.ts';
import { IS_PROOF } from '../../../../test/support/proof.ts';
import { answerOf, requestOf } from './heads.ts';
import {
  type Framing,
  HEAD_BYTES_MAX,
  type Head,
  InvalidMessage,
  MessageReader,
} from './message-reader.ts';

const ROUNDS = IS_PROOF ? 200_000 : 1500;
const GET = requestOf({ firstLine: 'GET / HTTP/1.1\r\n', fields: [] });
const BODIES = [
  'Content-Length: 0\r\n\r\n',
  'Content-Length: 5\r\n\r\nhello',
  'Content-Length: 27\r\n\r\nGET /hidden HTTP/1.1\r\nA:\r\n\r',
  'Transfer-Encoding: chunked\r\n\r\n0\r\n\r\n',
  'Transfer-Encoding: chunked\r\n\r\n3\r\n0\r\n\r\nA;b=c\r\n0123456789\r\n0\r\nSum: 1\r\n\r\n',
];
const INSERTS = [
  ...['\r', '\n', '\r\n', '\r\n\r\n', ' ', '\t', '\0', '\v', '\xa0', '\x85', ':', ';', ',', '"'],
  ...['+', '-', '0', '1', '0x', 'f', '_', 'Content-Length: 5\r\n', 'Content-Length: 3\r\n'],
  ...['Transfer-Encoding: chunked\r\n', 'Transfer-Encoding: gzip\r\n', ', chunked', '0\r\n\r\n'],
];

interface Parsed {
  /** The fields and the body of each whole message. */
  readonly messages: string[];
  isRefused: boolean;
}

const show = (fields: readonly string[], body: string) => JSON.stringify([fields, body]);
/** Node's parser keeps a repeated coding, which ours gives once. */
const REPEATED_CODING = /transfer-encoding:.*chunked.*chunked/is;
const asAnswer = (head: Head) => answerOf(head, GET);

function ours(
  pieces: readonly string[],
  interpret: (head: Head) => Head & { readonly framing: Framing },
): Parsed {
  const parsed: Parsed = { messages: [], isRefused: false };
  const reader = new MessageReader(interpret === requestOf ? 'requests' : 'answers');
  let head = null as Head | null;
  let body = '';
  const read = () => {
    for (;;) {
      if (head === null) {
        const read = reader.head();
        if (read === null) return;
        const message = interpret(read);
        head = message;
        reader.expectBody(message.framing);
      }
      for (let piece = reader.piece(); piece; piece = reader.piece())
        body += piece.toString('latin1');
      if (!reader.isAtHead) return;
      const fields = head.fields.flatMap(({ line }) =>
        /^(.*?):[\t ]*(.*?)[\t ]*\r\n$/s.exec(line)!.slice(1),
      );
      parsed.messages.push(show(fields, body));
      [head, body] = [null, ''];
    }
  };
  try {
    for (const piece of pieces) {
      reader.push(Buffer.from(piece, 'latin1'));
      read();
    }
  } catch (error) {
    if (!(error instanceof InvalidMessage)) throw error;
    parsed.isRefused = true;
  }
  return parsed;
}

async function nodes(text: string, kind: 'request' | 'answer'): Promise<Parsed> {
  const parsed: Parsed = { messages: [], isRefused: false };
  const socket = new Duplex({ read() {}, write: (_, __, done) => done() });
  const received: { message: http.IncomingMessage; body: string }[] = [];
  const take = (message: http.IncomingMessage) => {
    const one = { message, body: '' };
    received.push(one);
    message.on('data', piece => (one.body += piece.toString('latin1'))).on('error', () => {});
  };
  const refuse = () => void (parsed.isRefused = true);
  if (kind === 'request')
    http
      .createServer({ requireHostHeader: false }, take)
      .on('clientError', refuse)
      .emit('connection', socket);
  else http.get({ createConnection: () => socket }, take).on('error', refuse);
  await settle();
  socket.push(Buffer.from(text, 'latin1'));
  await settle();
  for (const { message, body } of received)
    if (message.complete) parsed.messages.push(show(message.rawHeaders, body));
  socket.destroy();
  return parsed;
}

function mutated(dice: Dice, text: string): string {
  for (let count = dice.between(0, 2); count > 0; count--) {
    const lineStarts = [...text.matchAll(/\n/g)].map(({ index }) => index + 1);
    const at = dice.chance(0.4) ? dice.pick(lineStarts) : dice.between(0, text.length);
    const insert = dice.chance(0.8) ? dice.pick(INSERTS) : '';
    text = text.slice(0, at) + insert + text.slice(at + dice.between(0, 1));
  }
  return text;
}

function split(dice: Dice, text: string): string[] {
  return text.match(new RegExp(`.{1,${dice.pick([1, 2, 7, 999])}}`, 'gs'))!;
}

describe.each(['request', 'answer'] as const)('the framing of a mutated %s', kind => {
  const interpret = kind === 'request' ? requestOf : asAnswer;
  const message = (dice: Dice) =>
    `${kind === 'request' ? 'POST /a HTTP/1.1' : 'HTTP/1.1 200 OK'}\r\nHost: a\r\n${dice.pick(BODIES)}`;

  test("is that of Node's parser, unless one of the two refuses it", {
    timeout: 600_000,
  }, async () => {
    const dice = new Dice(1);
    const counts = { agreed: 0, refused: 0 };
    for (let i = 0; i < ROUNDS; i++) {
      const valid = message(dice) + (kind === 'request' ? message(dice) : '');
      const text = mutated(dice, valid);
      // Node's client reports no message for an interim answer.
      if (/^[\r\n]*HTTP\/1\.[01] 1/.test(text)) continue;
      const own = ours([text], interpret);
      const other = await nodes(text, kind);
      const about = JSON.stringify(text);
      expect(ours(split(dice, text), interpret).messages, about).toEqual(own.messages);
      if (kind === 'answer') own.messages.splice(1);
      const shared = Math.min(own.messages.length, other.messages.length);
      const compared = ({ messages }: Parsed) =>
        messages
          .slice(0, shared)
          .map(one => (kind === 'answer' && REPEATED_CODING.test(text) ? JSON.parse(one)[1] : one));
      expect(compared(own), about).toEqual(compared(other));
      if (text === valid) expect(own, about).toEqual({ ...other, isRefused: false });
      // Neither may wait for more bytes where the other has seen an end.
      if (own.messages.length < other.messages.length) expect(own.isRefused, about).toBe(true);
      if (other.messages.length < own.messages.length) expect(other.isRefused, about).toBe(true);
      counts[own.isRefused ? 'refused' : 'agreed'] += 1;
    }
    expect(Math.min(counts.agreed, counts.refused)).toBeGreaterThan(ROUNDS / 5);
  });
});

test.each([
  'Content-Length: 1\r\nContent-Length: 1\r\n\r\na',
  'Content-Length: 1, 1\r\n\r\na',
  'Content-Length: +1\r\n\r\na',
  'Content-Length: 1\xa0\r\n\r\na',
  'Content-Length : 1\r\n\r\na',
  'Content-Length: 9999999999999999\r\n\r\n',
  'Content-Length: 5\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n',
  'Transfer-Encoding: gzip, chunked\r\n\r\n0\r\n\r\n',
  'Transfer-Encoding: identity\r\n\r\n',
  'Transfer-Encoding: chunked\r\n\r\n1\nab\r\n',
  'Transfer-Encoding: chunked\r\n\r\n1\r\nab\r\n',
  'Transfer-Encoding: chunked\r\n\r\n0x1\r\na\r\n',
  'Transfer-Encoding: chunked\r\n\r\nffffffffffffff\r\n',
  'A: b\r\n c\r\n\r\n',
  'A: b\nC: d\r\n\r\n',
  'A: b\rC: d\r\n\r\n',
  'A: \0',
])('a request with %j is refused', rest => {
  expect(ours([`POST / HTTP/1.1\r\n${rest}`], requestOf)).toEqual({
    messages: [],
    isRefused: true,
  });
});

const IN_CHUNKS = 'Transfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\n\r\n';
const WITH_LENGTH = 'Content-Length: 2\r\n\r\nok';

test.each([
  [`Transfer-Encoding: Chunked\r\n${IN_CHUNKS}`, IN_CHUNKS],
  [`Content-Length: 2\r\n${WITH_LENGTH}`, WITH_LENGTH],
  ['Content-Length: 2, 2\r\n\r\nok', WITH_LENGTH],
  ['Content-Length : 2\r\n\r\nok', WITH_LENGTH],
  [`A: b;\r\n\t c\r\n d\r\n${WITH_LENGTH}`, `A: b; c d\r\n${WITH_LENGTH}`],
  [`A: b\r\n Content-Length: 1\r\n${WITH_LENGTH}`, `A: b Content-Length: 1\r\n${WITH_LENGTH}`],
  ['Content-Length: 2\n\nok', WITH_LENGTH],
  [IN_CHUNKS.replaceAll('\r', ''), IN_CHUNKS],
  [IN_CHUNKS.replace('2', '2 ;a=b'), IN_CHUNKS],
  [IN_CHUNKS.replace('2', '2  '), IN_CHUNKS],
])('an answer with %j has one meaning, and a request with it is refused', (loose, strict) => {
  const answer = (rest: string) => ours([...`HTTP/1.1 200 OK\r\n${rest}`], asAnswer);
  expect(answer(loose)).toEqual({ messages: [answer(strict).messages[0]!], isRefused: false });
  expect(ours([`POST / HTTP/1.1\r\n${loose}`], requestOf).isRefused).toBe(true);
});

test.each([
  `Content-Length: 3\r\n${WITH_LENGTH}`,
  `Content-Length: 2\r\n${IN_CHUNKS}`,
  `Transfer-Encoding: gzip\r\n${IN_CHUNKS}`,
  ` A: b\r\n${WITH_LENGTH}`,
  `A: b\rC: d\r\n${WITH_LENGTH}`,
  'Content-Length: 1\r\n 0\r\n\r\nok',
  IN_CHUNKS.replace('2', '3'),
  IN_CHUNKS.replace('2', '1 1'),
])('an answer with %j is refused', rest => {
  expect(ours([`HTTP/1.1 200 OK\r\n${rest}`], asAnswer)).toEqual({ messages: [], isRefused: true });
});

test('HTTP/1.0 has no chunks', () => {
  const text = 'POST / HTTP/1.0\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n';
  expect(ours([text], requestOf).isRefused).toBe(true);
});

test('a head, its empty lines and trailers have a limit, which applies to each message', () => {
  const withField = (size: number) => `GET / HTTP/1.1\r\nA: ${'a'.repeat(size)}\r\n\r\n`;
  const largest = withField(HEAD_BYTES_MAX - withField(0).length);
  expect(ours([largest, largest], requestOf).messages).toHaveLength(2);
  const chunked = 'POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n';
  for (const text of [
    largest.replace('a', 'aa'),
    '\r\n'.repeat(HEAD_BYTES_MAX),
    `${chunked}0\r\n${'A: b\r\n'.repeat(HEAD_BYTES_MAX)}`,
    `${chunked}1;${'a'.repeat(HEAD_BYTES_MAX)}`,
  ])
    expect(ours([text], requestOf)).toEqual({ messages: [], isRefused: true });
});

test('it counts the unread bytes, and says where in a message it is', () => {
  const reader = new MessageReader('requests');
  const stateAfter = (text: string, read: () => unknown) => {
    reader.push(Buffer.from(text));
    read();
    return [reader.unreadBytes, reader.hasPartialHead, reader.isAtHead];
  };
  const head = () => reader.head();
  expect([
    stateAfter('\r\n', head),
    stateAfter('PUT', head),
    stateAfter(' / HTTP/1.1\r\n', head),
  ]).toEqual([
    [0, false, true],
    [0, true, true],
    [0, true, true],
  ]);
  expect(stateAfter('\r\n2\r\nab', head)).toEqual([5, false, true]);
  reader.expectBody('chunked');
  expect(stateAfter('\r\n0\r\nSum: 1\r\n\r\nGET', () => reader.piece())).toEqual([
    18,
    false,
    false,
  ]);
  expect([reader.piece(), reader.unreadBytes, reader.trailers]).toEqual([
    null,
    3,
    [{ name: 'sum', line: 'Sum: 1\r\n' }],
  ]);
  reader.expectBody(0);
  expect([reader.isAtHead, reader.trailers]).toEqual([true, []]);
});
