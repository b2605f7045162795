// The error classes of npm's etcd3, with its spelling. `cause` is the underlying ClientError, if there is one.

export class EtcdError extends Error {}
export class EtcdRoleExistsError extends Error {}
export class EtcdUserExistsError extends Error {}
export class EtcdRoleNotGrantedError extends Error {}
export class EtcdRoleNotFoundError extends Error {}
export class EtcdUserNotFoundError extends Error {}
export class EtcdAuthenticationFailedError extends Error {}
export class EtcdPermissionDeniedError extends Error {}
export class EtcdInvalidAuthTokenError extends Error {}
export class EtcdLeaseInvalidError extends Error {}
export class EtcdLockFailedError extends Error {}
export class ClientClosedError extends Error {}
export class NotCampaigningError extends Error {}
export class STMConflictError extends Error {}
export class GRPCGenericError extends Error {}
export class GRPCCancelledError extends GRPCGenericError {}
export class GRPCUnknownError extends GRPCGenericError {}
export class GRPCInvalidArgumentError extends GRPCGenericError {}
export class GRPCDeadlineExceededError extends GRPCGenericError {}
export class GRPCNotFoundError extends GRPCGenericError {}
export class GRPCAlreadyExistsError extends GRPCGenericError {}
export class GRPCResourceExhastedError extends GRPCGenericError {}
export class GRPCFailedPreconditionError extends GRPCGenericError {}
export class GRPCAbortedError extends GRPCGenericError {}
export class GRPCOutOfRangeError extends GRPCGenericError {}
export class GRPCNotImplementedError extends GRPCGenericError {}
export class GRPCInternalError extends GRPCGenericError {}
export class GRPCUnavailableError extends GRPCGenericError {}
export class GRPCDataLossError extends GRPCGenericError {}
export class GRPCUnauthenticatedError extends GRPCGenericError {}

const RECOVERABLE = [
  GRPCCancelledError,
  GRPCUnknownError,
  GRPCDeadlineExceededError,
  GRPCResourceExhastedError,
  GRPCAbortedError,
  GRPCInternalError,
  GRPCUnavailableError,
];

/** Whether a retry of the same call may succeed. */
export function isRecoverableError(error: Error): boolean {
  return RECOVERABLE.some(kind => error instanceof kind);
}
