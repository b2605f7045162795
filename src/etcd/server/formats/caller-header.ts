// The caller header precedes a log command and names its caller, so that every member authorizes and audits it alike.
//
//     CALLER_HEADER_TAG  length(2)  protobuf: 1 user, 2 signedAt, 3 address, 4 isMember   the command

import { ProtoReader } from '../../api/proto-reader.ts';
import { type ProtoWriter, toBytes } from '../../api/proto-writer.ts';
import { copyOf, EMPTY } from '../../kv/bytes.ts';

export const CALLER_HEADER_TAG = 0x81;
export const NAME_BYTES_MAX = 1024;
export const CALLER_HEADER_BYTES_MAX = NAME_BYTES_MAX + 256;
const PREFIX_BYTES = 3;

export interface CallerHeader {
  /** The user name, or empty for an unauthenticated caller. */
  user: string;
  /** The revision of users and roles at which the password was checked; 0 for a certificate. */
  signedAt: number;
  address: string;
  /** True if the member proposed the command itself, so that it needs no permission. */
  isMember: boolean;
}

export const ANONYMOUS_CALLER: Readonly<CallerHeader> = {
  user: '',
  signedAt: 0,
  address: '',
  isMember: false,
};

const RECENT_SLOTS = 4096;
const recent = new Array<{ bytes: Uint8Array; caller: CallerHeader } | undefined>(RECENT_SLOTS);
const reader = new ProtoReader(EMPTY);

export function encodeCallerHeader(caller: CallerHeader): Uint8Array {
  const body = toBytes(encodeFields, caller);
  return Uint8Array.of(CALLER_HEADER_TAG, body.length >> 8, body.length & 0xff, ...body);
}

function encodeFields({ user, signedAt, address, isMember }: CallerHeader, w: ProtoWriter): void {
  w.bool(4, isMember);
  w.string(3, address);
  w.int(2, signedAt);
  w.string(1, user);
}

/** Returns the length of the caller header, which is the offset of the command. */
export function callerHeaderLength(data: Uint8Array): number {
  return PREFIX_BYTES + ((data[1]! << 8) | data[2]!);
}

/** Decodes the caller header. All commands of a connection have the same one, so recent headers are cached by hash. */
export function decodeCallerHeader(data: Uint8Array): Readonly<CallerHeader> {
  const length = callerHeaderLength(data);
  let slot = 0;
  for (let i = 0; i < length; i++) slot = (31 * slot + data[i]!) & (RECENT_SLOTS - 1);
  let known = recent[slot];
  if (known === undefined || !beginsWith(data, known.bytes)) {
    known = { bytes: copyOf(data.subarray(0, length)), caller: decodeFields(data) };
    recent[slot] = known;
  }
  return known.caller;
}

function beginsWith(data: Uint8Array, bytes: Uint8Array): boolean {
  for (let i = 0; i < bytes.length; i++) if (data[i] !== bytes[i]) return false;
  return true;
}

function decodeFields(data: Uint8Array): CallerHeader {
  const caller = { ...ANONYMOUS_CALLER };
  reader.reset(data.subarray(PREFIX_BYTES, callerHeaderLength(data)));
  for (let field = reader.next(); field !== 0; field = reader.next()) {
    if (field === 1) caller.user = reader.string();
    else if (field === 2) caller.signedAt = reader.int();
    else if (field === 3) caller.address = reader.string();
    else if (field === 4) caller.isMember = reader.bool();
    else reader.skip();
  }
  return caller;
}

export function commandWithCaller(
  caller: Uint8Array,
  tag: number,
  request: Uint8Array,
): Uint8Array {
  const command = new Uint8Array(caller.length + 1 + request.length);
  command.set(caller);
  command[caller.length] = tag;
  command.set(request, caller.length + 1);
  return command;
}
