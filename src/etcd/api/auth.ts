// The messages of etcdserverpb.Auth about users, and the stored users of authpb. Roles: auth-roles.ts.

import type { EmptyRequest, HeaderOnlyResponse, ResponseHeader } from './common.ts';

export interface UserAddOptions {
  /** The user can log in by certificate only. */
  noPassword: boolean;
}

/** A user as it is stored. The password is a hash. */
export interface User {
  name: Uint8Array;
  password: Uint8Array;
  roles: string[];
  options: UserAddOptions | null;
}

export type AuthEnableRequest = EmptyRequest;
export type AuthEnableResponse = HeaderOnlyResponse;
export type AuthDisableRequest = EmptyRequest;
export type AuthDisableResponse = HeaderOnlyResponse;
export type AuthStatusRequest = EmptyRequest;

export interface AuthStatusResponse {
  header: ResponseHeader | null;
  enabled: boolean;
  authRevision: number;
}

export interface AuthenticateRequest {
  name: string;
  password: string;
}

export interface AuthenticateResponse {
  header: ResponseHeader | null;
  token: string;
}

export interface AuthUserAddRequest {
  name: string;
  password: string;
  options: UserAddOptions | null;
  hashedPassword: string;
}

export interface AuthUserGetRequest {
  name: string;
}

export interface AuthUserGetResponse {
  header: ResponseHeader | null;
  roles: string[];
}

export type AuthUserListRequest = EmptyRequest;

export interface AuthUserListResponse {
  header: ResponseHeader | null;
  users: string[];
}

export interface AuthUserDeleteRequest {
  name: string;
}

export interface AuthUserChangePasswordRequest {
  name: string;
  password: string;
  hashedPassword: string;
}

export interface AuthUserGrantRoleRequest {
  user: string;
  role: string;
}

export interface AuthUserRevokeRoleRequest {
  name: string;
  role: string;
}

export type AuthUserAddResponse = HeaderOnlyResponse;
export type AuthUserDeleteResponse = HeaderOnlyResponse;
export type AuthUserChangePasswordResponse = HeaderOnlyResponse;
export type AuthUserGrantRoleResponse = HeaderOnlyResponse;
export type AuthUserRevokeRoleResponse = HeaderOnlyResponse;
