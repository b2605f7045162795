// Splits the bytes of one HTTP/1 connection into the lines of heads and the pieces of bodies (RFC 9112). Text is Latin-1, so
// every byte is kept. Node's own parser has no public interface, and refuses URLs and methods that other servers take.

export const HEAD_BYTES_MAX = 128 * 1024;
const CHUNK_LINE_BYTES_MAX = 16 * 1024;
const LINE_FEED = 10;
const FIELD = /^[!#-'*+.^-`|~\w-]+:[\t -~\x80-\xff]*\r\n$/;
const CHUNK_SIZE = /^0*([\da-f]{1,13})(?:;[\t -~\x80-\xff]*)?\r\n$/i;
const SPACE_AFTER_SIZE = /^([\da-f]+)[\t ]+(?=[;\r])/i;
const SPACE_AFTER_NAME = /^([^\t :]+)[\t ]+:/;
const FOLD = /^[\t ]+/;
const CONTROL = /[\0-\x08\x0b\x0c\x0e-\x1f\x7f]/;

/** A message that is not valid, or whose end could be read in two ways. Nothing more is read from its connection. */
export class InvalidMessage extends Error {
  readonly status: number;

  constructor(message: string, status = 400) {
    super(message);
    this.status = status;
  }
}

export interface Field {
  /** In lower case. */
  readonly name: string;
  /** As it was sent or corrected, with its line ending. */
  readonly line: string;
}

export interface Head {
  /** The request line or the status line, with its line ending. */
  readonly firstLine: string;
  readonly fields: readonly Field[];
}

/** The length of a body in bytes, or the way in which its end is marked. */
export type Framing = number | 'chunked' | 'until-close';

type Expected = 'head' | 'bytes' | 'chunk-size' | 'chunk' | 'chunk-end' | 'trailers';

export class MessageReader {
  /** The bytes that were pushed and not read. */
  unreadBytes = 0;
  readonly #unread: Buffer[] = [];
  /** The offset in the first unread buffer. */
  #at = 0;
  #expected: Expected = 'head';
  #bytesLeft = 0;
  #partialLine = '';
  #firstLine = '';
  #fields: Field[] = [];
  #trailers: readonly Field[] = [];
  /** The size so far of the head or the trailers. */
  #sectionBytes = 0;
  readonly #isLenient: boolean;
  /** Whether the last line has ended without CR. */
  #wasBare = false;

  /**
   * @param kind Answers may have faults with one meaning, which are corrected. Requests may not, because a proxy in front of the
   * launcher may have read them in another way.
   */
  constructor(kind: 'requests' | 'answers') {
    this.#isLenient = kind === 'answers';
  }

  /** Those of the last body, if it had chunks. */
  get trailers(): readonly Field[] {
    return this.#trailers;
  }

  /** Whether the last body has been read to its end. */
  get isAtHead(): boolean {
    return this.#expected === 'head';
  }

  get hasPartialHead(): boolean {
    return this.#firstLine !== '' || this.#partialLine !== '';
  }

  push(bytes: Buffer): void {
    this.#unread.push(bytes);
    this.unreadBytes += bytes.length;
  }

  /** Returns null until a whole head has arrived. Call expectBody() after each head. */
  head(): Head | null {
    while (this.#firstLine === '') {
      const line = this.#sectionLine();
      if (line === null) return null;
      // Some clients send an empty line after a body.
      if (line !== '\r\n') this.#firstLine = line;
    }
    const fields = this.#section();
    if (fields === null) return null;
    const firstLine = this.#firstLine;
    this.#firstLine = '';
    return { firstLine, fields };
  }

  expectBody(framing: Framing): void {
    this.#trailers = [];
    if (framing === 'chunked') this.#expected = 'chunk-size';
    else if (framing !== 0) {
      this.#expected = 'bytes';
      this.#bytesLeft = framing === 'until-close' ? Number.POSITIVE_INFINITY : framing;
    }
  }

  /** Returns the next bytes of the body without their framing. Null if none have arrived, or the body has ended. */
  piece(): Buffer | null {
    for (;;) {
      const expected = this.#expected;
      if (expected === 'head') return null;
      if (expected === 'bytes' || expected === 'chunk') return this.#bytes();
      if (expected === 'trailers') return this.#endChunks();
      const wasBare = this.#wasBare;
      const line = this.#line(CHUNK_LINE_BYTES_MAX, 400);
      if (line === null) return null;
      if (expected === 'chunk-size') this.#beginChunk(line);
      else if (line !== '\r\n') throw new InvalidMessage('a chunk is longer than its size says');
      // The chunk would have taken the CR of its own line ending.
      else if (this.#wasBare && !wasBare)
        throw new InvalidMessage('a chunk is shorter than its size says');
      else this.#expected = 'chunk-size';
    }
  }

  #beginChunk(line: string): void {
    const size = CHUNK_SIZE.exec(
      this.#isLenient ? line.replace(SPACE_AFTER_SIZE, '$1') : line,
    )?.[1];
    if (size === undefined) throw new InvalidMessage('the size of a chunk is not valid');
    this.#bytesLeft = Number.parseInt(size, 16);
    this.#expected = this.#bytesLeft === 0 ? 'trailers' : 'chunk';
  }

  #endChunks(): null {
    const trailers = this.#section();
    if (trailers === null) return null;
    this.#trailers = trailers;
    this.#expected = 'head';
    return null;
  }

  #bytes(): Buffer | null {
    const first = this.#unread[0];
    if (first === undefined) return null;
    const piece = first.subarray(this.#at, Math.min(first.length, this.#at + this.#bytesLeft));
    this.#skip(piece.length);
    this.#bytesLeft -= piece.length;
    if (this.#bytesLeft === 0) this.#expected = this.#expected === 'chunk' ? 'chunk-end' : 'head';
    return piece;
  }

  /** The fields up to an empty line. */
  #section(): Field[] | null {
    for (let line = this.#sectionLine(); line !== '\r\n'; line = this.#sectionLine()) {
      if (line === null) return null;
      if (!FIELD.test(line)) line = this.#corrected(line);
      this.#fields.push({ name: line.slice(0, line.indexOf(':')).toLowerCase(), line });
    }
    const fields = this.#fields;
    this.#fields = [];
    this.#sectionBytes = 0;
    return fields;
  }

  /** RFC 9112, 5.1 and 5.2: removes spaces before the colon, and joins a folded line to its field. */
  #corrected(line: string): string {
    if (this.#isLenient) {
      const folded = FOLD.test(line) ? this.#fields.pop() : undefined;
      if (folded !== undefined && FIELD.test(`a:${line}`))
        return folded.line.slice(0, -2) + line.replace(FOLD, ' ');
      const joined = line.replace(SPACE_AFTER_NAME, '$1:');
      if (FIELD.test(joined)) return joined;
    }
    throw new InvalidMessage('a header is not valid');
  }

  #sectionLine(): string | null {
    const line = this.#line(HEAD_BYTES_MAX - this.#sectionBytes, 431);
    this.#sectionBytes += line?.length ?? 0;
    return line;
  }

  #line(bytesMax: number, statusIfLonger: number): string | null {
    for (let first = this.#unread[0]; first !== undefined; first = this.#unread[0]) {
      const end = first.indexOf(LINE_FEED, this.#at) + 1;
      const text = first.toString('latin1', this.#at, end || first.length);
      this.#skip(text.length);
      const line = this.#partialLine + text;
      if (line.length > bytesMax) throw new InvalidMessage('a header is too long', statusIfLonger);
      this.#partialLine = end === 0 ? line : '';
      if (end !== 0) return this.#withEnding(line);
      // Another protocol may never send a line feed.
      if (CONTROL.test(text)) throw new InvalidMessage('a line has a control character');
    }
    return null;
  }

  #withEnding(line: string): string {
    this.#wasBare = !line.endsWith('\r\n');
    if (!this.#wasBare) return line;
    if (!this.#isLenient) throw new InvalidMessage('a line does not end with CR LF');
    return `${line.slice(0, -1)}\r\n`;
  }

  #skip(count: number): void {
    this.unreadBytes -= count;
    this.#at += count;
    if (this.#at < this.#unread[0]!.length) return;
    this.#unread.shift();
    this.#at = 0;
  }
}
