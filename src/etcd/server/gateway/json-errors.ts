// The gateway's error bodies. They have the fields of both etcd 3.5 and 3.7, because clients read either set.

import { http } from '../../../core/base/system-http.ts';
import type { HttpExchange } from '../../grpc/server/http-call.ts';

/** HTTP status codes, indexed by gRPC status code. */
const HTTP_STATUS = [
  200, 499, 500, 400, 504, 404, 409, 403, 429, 400, 409, 400, 501, 500, 503, 500, 401,
];

export interface Failure {
  readonly code: number;
  readonly message: string;
}

export function sendError(exchange: HttpExchange, { code, message }: Failure): void {
  exchange.status = HTTP_STATUS[code]!;
  exchange.end(JSON.stringify({ error: message, code, message }));
}

/** The last line of a stream. It is sent at once, though the request may still be open. */
export function sendErrorLine(exchange: HttpExchange, { code, message }: Failure): void {
  const status = HTTP_STATUS[code]!;
  const error = {
    code,
    message,
    grpc_code: code,
    http_code: status,
    http_status: http.STATUS_CODES[status],
  };
  exchange.status = status;
  exchange.write(`${JSON.stringify({ error })}\n`);
  exchange.end('');
}
