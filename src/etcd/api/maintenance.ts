// The messages of etcdserverpb.Maintenance. Sizes are bytes.

import type { EmptyRequest, HeaderOnlyResponse, ResponseHeader } from './common.ts';

export const AlarmAction = { GET: 0, ACTIVATE: 1, DEACTIVATE: 2 } as const;
export type AlarmAction = (typeof AlarmAction)[keyof typeof AlarmAction];

export const AlarmType = { NONE: 0, NOSPACE: 1, CORRUPT: 2 } as const;
export type AlarmType = (typeof AlarmType)[keyof typeof AlarmType];

export interface AlarmRequest {
  /** An AlarmAction. */
  action: number;
  memberId: bigint;
  /** An AlarmType. */
  alarm: number;
}

export interface AlarmMember {
  memberId: bigint;
  /** An AlarmType. */
  alarm: number;
}

export interface AlarmResponse {
  header: ResponseHeader | null;
  alarms: AlarmMember[];
}

export type StatusRequest = EmptyRequest;

export interface DowngradeInfo {
  enabled: boolean;
  targetVersion: string;
}

export interface StatusResponse {
  header: ResponseHeader | null;
  version: string;
  dbSize: number;
  /** Member id of the leader; 0n: none. */
  leader: bigint;
  raftIndex: number;
  raftTerm: number;
  raftAppliedIndex: number;
  errors: string[];
  dbSizeInUse: number;
  isLearner: boolean;
  storageVersion: string;
  dbSizeQuota: number;
  downgradeInfo: DowngradeInfo | null;
  /** Warnings for operators that are not errors. A Kontiki extension. */
  notices: string[];
  /** The problems of the cluster as this member sees them. A Kontiki extension since 0.4. */
  problems: StatusProblem[];
}

export interface StatusProblem {
  /** A name from the table in docs/operate/troubleshooting.md, such as `LINK_DOWN`. */
  name: string;
  /** The member that has the problem; empty for the cluster. */
  subject: string;
  /** The member at the other end of a link. */
  peer: string;
  /** The host:port of `peer`, or else of the subject. */
  peerAddress: string;
  detail: string;
  /** `none`, `degraded`, `impaired` or `unavailable`. Empty before 0.5. */
  impact: string;
  /** The data directory of the member that answers, if the problem's command needs it. */
  dataDir: string;
}

export type DefragmentRequest = EmptyRequest;
export type DefragmentResponse = HeaderOnlyResponse;

export type HashRequest = EmptyRequest;

export interface HashResponse {
  header: ResponseHeader | null;
  hash: number;
}

export interface HashKVRequest {
  /** 0: the current revision. */
  revision: number;
}

export interface HashKVResponse {
  header: ResponseHeader | null;
  hash: number;
  /** -1: never compacted. */
  compactRevision: number;
  hashRevision: number;
}

export type SnapshotRequest = EmptyRequest;

export interface SnapshotResponse {
  header: ResponseHeader | null;
  remainingBytes: number;
  blob: Uint8Array;
  version: string;
}

export interface MoveLeaderRequest {
  targetId: bigint;
}

export type MoveLeaderResponse = HeaderOnlyResponse;

export const DowngradeAction = { VALIDATE: 0, ENABLE: 1, CANCEL: 2 } as const;
export type DowngradeAction = (typeof DowngradeAction)[keyof typeof DowngradeAction];

export interface DowngradeRequest {
  /** A DowngradeAction. */
  action: number;
  version: string;
}

export interface DowngradeResponse {
  header: ResponseHeader | null;
  version: string;
}
