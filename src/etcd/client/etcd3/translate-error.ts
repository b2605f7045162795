import { etcdErrors } from '../../api/errors.ts';
import { Status } from '../../grpc/status.ts';
import { ClientError } from '../client-error.ts';
import { CLOSED } from '../rpc/failure.ts';
import * as errors from './errors.ts';

type Kind = typeof errors.EtcdError;

const BY_TEXT: readonly (readonly [string, Kind])[] = [
  [CLOSED, errors.ClientClosedError],
  [etcdErrors.roleExists.text, errors.EtcdRoleExistsError],
  [etcdErrors.userExists.text, errors.EtcdUserExistsError],
  [etcdErrors.roleNotGranted.text, errors.EtcdRoleNotGrantedError],
  [etcdErrors.roleNotFound.text, errors.EtcdRoleNotFoundError],
  [etcdErrors.userNotFound.text, errors.EtcdUserNotFoundError],
  [etcdErrors.authFailed.text, errors.EtcdAuthenticationFailedError],
  [etcdErrors.permissionDenied.text, errors.EtcdPermissionDeniedError],
  [etcdErrors.invalidAuthToken.text, errors.EtcdInvalidAuthTokenError],
  [etcdErrors.leaseNotFound.text, errors.EtcdLeaseInvalidError],
];

/** In the order of the gRPC status codes. */
const BY_CODE: readonly Kind[] = [
  errors.GRPCGenericError,
  errors.GRPCCancelledError,
  errors.GRPCUnknownError,
  errors.GRPCInvalidArgumentError,
  errors.GRPCDeadlineExceededError,
  errors.GRPCNotFoundError,
  errors.GRPCAlreadyExistsError,
  errors.EtcdPermissionDeniedError,
  errors.GRPCResourceExhastedError,
  errors.GRPCFailedPreconditionError,
  errors.GRPCAbortedError,
  errors.GRPCOutOfRangeError,
  errors.GRPCNotImplementedError,
  errors.GRPCInternalError,
  errors.GRPCUnavailableError,
  errors.GRPCDataLossError,
  errors.GRPCUnauthenticatedError,
];

/** Converts a ClientError to the matching etcd3 error. `fallback` replaces the class chosen by status code. */
export function translated(error: unknown, fallback?: Kind): Error {
  if (!(error instanceof ClientError)) return error as Error;
  const { code, text } = error;
  const kind = BY_TEXT.find(([known]) => text.includes(known))?.[1] ?? fallback ?? BY_CODE[code]!;
  return new kind(`${code} ${Object.keys(Status)[code]}: ${text}`, { cause: error });
}
