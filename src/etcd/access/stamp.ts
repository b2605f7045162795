// The caller header precedes a log command and names its caller, so that every member authorizes and audits it alike.
//
//     STAMP_TAG  length(2)  protobuf: 1 user, 2 signedAt, 3 address, 4 isMember   the command

import { ProtoReader } from '../../api/proto-reader.ts';
import { type ProtoWriter, toBytes } from '../../api/proto-writer.ts';
import { copyOf, EMPTY } from '../../kv/bytes.ts';

export const STAMP_TAG = 0x81;
export const NAME_BYTES_MAX = 1024;
export const STAMP_BYTES_MAX = NAME_BYTES_MAX + 256;
const HEAD_BYTES = 3;

export interface Stamp {
  /** The user name, or empty for an unauthenticated caller. */
  user: string;
  /** The revision of users and roles at which the password was checked; 0 for a certificate. */
  signedAt: number;
  address: string;
  /** True if the member proposed the command itself, so that it needs no permission. */
  isMember: boolean;
}

export const UNSTAMPED: Readonly<Stamp> = { user: '', signedAt: 0, address: '', isMember: false };

const RECENT_SLOTS = 4096;
const recent = new Array<{ bytes: Uint8Array; stamp: Stamp } | undefined>(RECENT_SLOTS);
const reader = new ProtoReader(EMPTY);

export function encodeStamp(stamp: Stamp): Uint8Array {
  const body = toBytes(encodeFields, stamp);
  return Uint8Array.of(STAMP_TAG, body.length >> 8, body.length & 0xff, ...body);
}

function encodeFields({ user, signedAt, address, isMember }: Stamp, w: ProtoWriter): void {
  w.bool(4, isMember);
  w.string(3, address);
  w.int(2, signedAt);
  w.string(1, user);
}

/** Returns the length of the caller header, which is the offset of the command. */
export function stampLength(data: Uint8Array): number {
  return HEAD_BYTES + ((data[1]! << 8) | data[2]!);
}

/** Decodes the caller header. All commands of a connection have the same one, so recent headers are cached by hash. */
export function decodeStamp(data: Uint8Array): Readonly<Stamp> {
  const length = stampLength(data);
  let slot = 0;
  for (let i = 0; i < length; i++) slot = (31 * slot + data[i]!) & (RECENT_SLOTS - 1);
  let known = recent[slot];
  if (known === undefined || !beginsWith(data, known.bytes)) {
    known = { bytes: copyOf(data.subarray(0, length)), stamp: decodeFields(data) };
    recent[slot] = known;
  }
  return known.stamp;
}

function beginsWith(data: Uint8Array, bytes: Uint8Array): boolean {
  for (let i = 0; i < bytes.length; i++) if (data[i] !== bytes[i]) return false;
  return true;
}

function decodeFields(data: Uint8Array): Stamp {
  const stamp = { ...UNSTAMPED };
  reader.reset(data.subarray(HEAD_BYTES, stampLength(data)));
  for (let field = reader.next(); field !== 0; field = reader.next()) {
    if (field === 1) stamp.user = reader.string();
    else if (field === 2) stamp.signedAt = reader.int();
    else if (field === 3) stamp.address = reader.string();
    else if (field === 4) stamp.isMember = reader.bool();
    else reader.skip();
  }
  return stamp;
}

export function stampedCommand(stamp: Uint8Array, tag: number, request: Uint8Array): Uint8Array {
  const command = new Uint8Array(stamp.length + 1 + request.length);
  command.set(stamp);
  command[stamp.length] = tag;
  command.set(request, stamp.length + 1);
  return command;
}
