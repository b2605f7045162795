// The codec of requests without fields.

import type { EmptyRequest } from './common.ts';
import { type ProtoReader, readerOf } from './proto-reader.ts';
import type { ProtoWriter } from './proto-writer.ts';

export function encodeEmptyRequest(_m: EmptyRequest, _w: ProtoWriter): void {}

export function decodeEmptyRequest(source: Uint8Array | ProtoReader): EmptyRequest {
  const r = readerOf(source);
  while (r.next() !== 0) r.skip();
  return {};
}
