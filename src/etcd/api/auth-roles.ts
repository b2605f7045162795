// The messages of etcdserverpb.Auth about roles and permissions, and the stored roles of authpb.

import type { EmptyRequest, HeaderOnlyResponse, ResponseHeader } from './common.ts';

export const PermissionType = { READ: 0, WRITE: 1, READWRITE: 2 } as const;
export type PermissionType = (typeof PermissionType)[keyof typeof PermissionType];

export interface Permission {
  /** A PermissionType. */
  permType: number;
  key: Uint8Array;
  rangeEnd: Uint8Array;
}

export interface Role {
  name: Uint8Array;
  keyPermission: Permission[];
}

export interface AuthRoleAddRequest {
  name: string;
}

export interface AuthRoleGetRequest {
  role: string;
}

export interface AuthRoleGetResponse {
  header: ResponseHeader | null;
  perm: Permission[];
}

export type AuthRoleListRequest = EmptyRequest;

export interface AuthRoleListResponse {
  header: ResponseHeader | null;
  roles: string[];
}

export interface AuthRoleDeleteRequest {
  role: string;
}

export interface AuthRoleGrantPermissionRequest {
  name: string;
  perm: Permission | null;
}

export interface AuthRoleRevokePermissionRequest {
  role: string;
  key: Uint8Array;
  rangeEnd: Uint8Array;
}

export type AuthRoleAddResponse = HeaderOnlyResponse;
export type AuthRoleDeleteResponse = HeaderOnlyResponse;
export type AuthRoleGrantPermissionResponse = HeaderOnlyResponse;
export type AuthRoleRevokePermissionResponse = HeaderOnlyResponse;
