// Written by `npm run generate -- codecs` from store.ts and proto/; not to be changed by hand.

import { decodeResponseHeader, encodeResponseHeader } from './common-codec.ts';
import { EMPTY_BYTES, type ProtoReader, readerOf } from './proto-reader.ts';
import type { ProtoWriter } from './proto-writer.ts';
import type {
  AppendRequest,
  AppendResponse,
  DeclareRequest,
  OpenSessionResponse,
  UpgradeRequest,
  UpgradeResponse,
} from './store.ts';

export function encodeAppendRequest(m: AppendRequest, w: ProtoWriter): void {
  w.bytes(2, m.value);
  w.bytes(1, m.key);
}

export function decodeAppendRequest(source: Uint8Array | ProtoReader): AppendRequest {
  const r = readerOf(source);
  const m: AppendRequest = { key: EMPTY_BYTES, value: EMPTY_BYTES };
  let field: number;
  while ((field = r.next()) !== 0) {
    switch (field) {
      case 1:
        m.key = r.bytes();
        break;
      case 2:
        m.value = r.bytes();
        break;
      default:
        r.skip();
    }
  }
  return m;
}

export function encodeAppendResponse(m: AppendResponse, w: ProtoWriter): void {
  w.int(2, m.length);
  w.message(1, m.header, encodeResponseHeader);
}

export function decodeAppendResponse(source: Uint8Array | ProtoReader): AppendResponse {
  const r = readerOf(source);
  const m: AppendResponse = { header: null, length: 0 };
  let field: number;
  while ((field = r.next()) !== 0) {
    switch (field) {
      case 1:
        m.header = r.message(decodeResponseHeader);
        break;
      case 2:
        m.length = r.int();
        break;
      default:
        r.skip();
    }
  }
  return m;
}

export function encodeOpenSessionResponse(m: OpenSessionResponse, w: ProtoWriter): void {
  w.int(2, m.session);
  w.message(1, m.header, encodeResponseHeader);
}

export function decodeOpenSessionResponse(source: Uint8Array | ProtoReader): OpenSessionResponse {
  const r = readerOf(source);
  const m: OpenSessionResponse = { header: null, session: 0 };
  let field: number;
  while ((field = r.next()) !== 0) {
    switch (field) {
      case 1:
        m.header = r.message(decodeResponseHeader);
        break;
      case 2:
        m.session = r.int();
        break;
      default:
        r.skip();
    }
  }
  return m;
}

export function encodeDeclareRequest(m: DeclareRequest, w: ProtoWriter): void {
  w.strings(1, m.names);
}

export function decodeDeclareRequest(source: Uint8Array | ProtoReader): DeclareRequest {
  const r = readerOf(source);
  const m: DeclareRequest = { names: [] };
  let field: number;
  while ((field = r.next()) !== 0) {
    if (field === 1) m.names.push(r.string());
    else r.skip();
  }
  return m;
}

export function encodeUpgradeRequest(m: UpgradeRequest, w: ProtoWriter): void {
  w.bool(1, m.finish);
}

export function decodeUpgradeRequest(source: Uint8Array | ProtoReader): UpgradeRequest {
  const r = readerOf(source);
  const m: UpgradeRequest = { finish: false };
  let field: number;
  while ((field = r.next()) !== 0) {
    if (field === 1) m.finish = r.bool();
    else r.skip();
  }
  return m;
}

export function encodeUpgradeResponse(m: UpgradeResponse, w: ProtoWriter): void {
  w.strings(4, m.behind);
  w.int(3, m.newest);
  w.int(2, m.formats);
  w.message(1, m.header, encodeResponseHeader);
}

export function decodeUpgradeResponse(source: Uint8Array | ProtoReader): UpgradeResponse {
  const r = readerOf(source);
  const m: UpgradeResponse = { header: null, formats: 0, newest: 0, behind: [] };
  let field: number;
  while ((field = r.next()) !== 0) {
    switch (field) {
      case 1:
        m.header = r.message(decodeResponseHeader);
        break;
      case 2:
        m.formats = r.int();
        break;
      case 3:
        m.newest = r.int();
        break;
      case 4:
        m.behind.push(r.string());
        break;
      default:
        r.skip();
    }
  }
  return m;
}
