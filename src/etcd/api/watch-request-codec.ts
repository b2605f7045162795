// The codec of what a client asks on a watch stream: one of three kinds.

import { decodeEmptyRequest, encodeEmptyRequest } from './empty-codec.ts';
import { type ProtoReader, readerOf } from './proto-reader.ts';
import type { ProtoWriter } from './proto-writer.ts';
import type { WatchRequest } from './watch.ts';
import {
  decodeWatchCancelRequest,
  decodeWatchCreateRequest,
  encodeWatchCancelRequest,
  encodeWatchCreateRequest,
} from './watch-codec.ts';

export function encodeWatchRequest(m: WatchRequest, w: ProtoWriter): void {
  if (m === null) return;
  if (m.kind === 'create') w.message(1, m.create, encodeWatchCreateRequest);
  else if (m.kind === 'cancel') w.message(2, m.cancel, encodeWatchCancelRequest);
  else w.message(3, {}, encodeEmptyRequest);
}

export function decodeWatchRequest(source: Uint8Array | ProtoReader): WatchRequest {
  const r = readerOf(source);
  let m: WatchRequest = null;
  let field: number;
  while ((field = r.next()) !== 0) {
    switch (field) {
      case 1:
        m = { kind: 'create', create: r.message(decodeWatchCreateRequest) };
        break;
      case 2:
        m = { kind: 'cancel', cancel: r.message(decodeWatchCancelRequest) };
        break;
      case 3:
        r.message(decodeEmptyRequest);
        m = { kind: 'progress' };
        break;
      default:
        r.skip();
    }
  }
  return m;
}
