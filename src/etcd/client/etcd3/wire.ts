// Converts messages to and from etcd3's representation: the field names of the .proto files, 64-bit numbers as strings,
// bytes as Buffers, and enums by name.

import { isUint8Array } from 'node:util/types';

export const SortOrder = { None: 0, Ascend: 1, Descend: 2 } as const;
export const SortTarget = { Key: 0, Version: 1, Create: 2, Mod: 3, Value: 4 } as const;
export const CompareResult = { Equal: 0, Greater: 1, Less: 2, NotEqual: 3 } as const;
export const CompareTarget = { Version: 0, Create: 1, Mod: 2, Value: 3, Lease: 4 } as const;
export const EventType = { Put: 0, Delete: 1 } as const;
export const AlarmAction = { Get: 0, Activate: 1, Deactivate: 2 } as const;
export const AlarmType = { None: 0, Nospace: 1, Corrupt: 2 } as const;
export const Permission = { Read: 0, Write: 1, Readwrite: 2 } as const;

/** The enums, by the name of the field that holds them. */
const ENUMS = {
  sortOrder: SortOrder,
  sortTarget: SortTarget,
  result: CompareResult,
  target: CompareTarget,
  type: EventType,
  action: AlarmAction,
  alarm: AlarmType,
  permType: Permission,
} as const;

/** The fields whose names differ in etcd3. */
const NAMES = {
  clusterId: 'cluster_id',
  memberId: 'memberID',
  createRevision: 'create_revision',
  modRevision: 'mod_revision',
  rangeEnd: 'range_end',
  sortOrder: 'sort_order',
  sortTarget: 'sort_target',
  keysOnly: 'keys_only',
  countOnly: 'count_only',
  minModRevision: 'min_mod_revision',
  maxModRevision: 'max_mod_revision',
  minCreateRevision: 'min_create_revision',
  maxCreateRevision: 'max_create_revision',
  prevKv: 'prev_kv',
  prevKvs: 'prev_kvs',
  ignoreValue: 'ignore_value',
  ignoreLease: 'ignore_lease',
  compactRevision: 'compact_revision',
  watchId: 'watch_id',
  cancelReason: 'cancel_reason',
  remainingBytes: 'remaining_bytes',
  noPassword: 'no_password',
  id: 'ID',
  ttl: 'TTL',
  grantedTtl: 'grantedTTL',
  targetId: 'targetID',
  peerUrls: 'peerURLs',
  clientUrls: 'clientURLs',
} as const;

type Name<K> = K extends keyof typeof NAMES ? (typeof NAMES)[K] : K;
type EnumName<K extends keyof typeof ENUMS> = keyof (typeof ENUMS)[K];

export interface IResponseHeader {
  cluster_id: string;
  member_id: string;
  revision: string;
  raft_term: string;
}

/** A response in etcd3's representation. As in etcd3's types, nullable messages are not marked as such. */
export type Etcd3Response<T> = T extends number | bigint
  ? string
  : T extends Uint8Array
    ? Buffer
    : T extends readonly (infer Item)[]
      ? Etcd3Response<Item>[]
      : T extends object
        ? {
            [K in keyof T as Name<K>]: K extends 'header'
              ? IResponseHeader
              : K extends keyof typeof ENUMS
                ? EnumName<K>
                : Etcd3Response<NonNullable<T[K]>>;
          }
        : T;

/** A request in etcd3's representation. Every field is optional. */
export type Etcd3Request<T> = T extends number | bigint
  ? string | number
  : T extends Uint8Array
    ? Buffer
    : T extends readonly unknown[]
      ? T
      : T extends object
        ? {
            [K in keyof T as Name<K>]?:
              | undefined
              | (K extends keyof typeof ENUMS
                  ? EnumName<K> | number
                  : Etcd3Request<NonNullable<T[K]>>);
          }
        : T;

type Fields = Record<string, unknown>;

const names: Readonly<Record<string, string>> = NAMES;
const headerNames: Readonly<Record<string, string>> = {
  ...NAMES,
  memberId: 'member_id',
  raftTerm: 'raft_term',
};
const enums: Readonly<Record<string, Readonly<Record<string, number>>>> = ENUMS;

export function toEtcd3<T>(answer: T): Etcd3Response<T> {
  return toEtcd3Field(answer, '') as Etcd3Response<T>;
}

function toEtcd3Field(value: unknown, field: string): unknown {
  if (typeof value === 'number' && field in enums) return Object.keys(enums[field]!)[value];
  if (typeof value === 'number' || typeof value === 'bigint') return String(value);
  if (typeof value !== 'object' || value === null) return value;
  if (isUint8Array(value)) return Buffer.from(value.buffer, value.byteOffset, value.length);
  if (Array.isArray(value)) return value.map(item => toEtcd3Field(item, field));
  const renamed = field === 'header' ? headerNames : names;
  const message: Fields = {};
  for (const name in value)
    message[renamed[name] ?? name] = toEtcd3Field((value as Fields)[name], name);
  return message;
}

/** Converts an etcd3 request. `empty` is a request with default values, which gives the type of each field. */
export function fromEtcd3<T extends object>(empty: T, given: object | undefined): T {
  const request = { ...empty } as Fields;
  for (const name in request) {
    const value = (given as Fields | undefined)?.[names[name] ?? name];
    if (value !== undefined && value !== null)
      request[name] = fromEtcd3Field(request[name], value, name);
  }
  return request as T;
}

function fromEtcd3Field(empty: unknown, value: unknown, field: string): unknown {
  if (field in enums && typeof value === 'string') return oneOf(enums[field]!, value);
  if (typeof empty === 'bigint') return BigInt(value as string);
  if (typeof empty === 'number') return wholeNumber(value, field);
  if (isUint8Array(empty)) return bufferOf(value as Buffer);
  if (typeof empty === 'string') return String(value);
  return typeof empty === 'object' && !Array.isArray(empty)
    ? fromEtcd3(empty!, value as object)
    : value;
}

export function wholeNumber(value: unknown, field: string): number {
  if (Number.isFinite(Number(value))) return Math.trunc(Number(value));
  throw new TypeError(`${field} must be a number, not ${value}`);
}

export function oneOf<T>(choices: Readonly<Record<string, T>>, name: string): T {
  if (Object.hasOwn(choices, name)) return choices[name]!;
  throw new TypeError(`${JSON.stringify(name)} is not one of ${Object.keys(choices).join(', ')}`);
}

/** Converts a value to a Buffer, always by copying. */
export function bufferOf(value: string | number | Uint8Array): Buffer {
  return Buffer.from((typeof value === 'number' ? String(value) : value) as string);
}
