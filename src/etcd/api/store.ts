// The messages of kontiki.v1, Kontiki's extensions to the etcd API. See proto/kontiki.proto.

import type { ResponseHeader } from './common.ts';

export interface AppendRequest {
  key: Uint8Array;
  value: Uint8Array;
}

export interface AppendResponse {
  header: ResponseHeader | null;
  /** The length of the value after the append. */
  length: number;
}

export interface OpenSessionResponse {
  header: ResponseHeader | null;
  session: number;
}

export interface DeclareRequest {
  names: string[];
}

export interface UpgradeRequest {
  finish: boolean;
}

export interface UpgradeResponse {
  header: ResponseHeader | null;
  /** The cluster's current format version. */
  formats: number;
  /** The newest format version that this member's release supports. */
  newest: number;
  /** Names of members that run an older release or are out of reach. */
  behind: string[];
}

/** The metadata key of an exactly-once write. Its value is `<session>/<number>`, both positive integers. */
export const SESSION_METADATA = 'kontiki-session';
/** The maximum number of unanswered writes per session. */
export const SESSION_WRITES_MAX = 8;
