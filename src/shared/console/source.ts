// The interface between the console's HTTP handler and the server or node that it shows.

import type { Actions, AdminCalls, ApiErrorCode, Reads } from './api.ts';

/** An error that is sent to the caller. Any other error is logged, and answered with INTERNAL. */
export class ApiError extends Error {
  readonly code: ApiErrorCode;

  constructor(code: ApiErrorCode, message: string) {
    super(message);
    this.name = 'ApiError';
    this.code = code;
  }
}

type Calls<Table extends Record<keyof Table, { args: unknown; answer: unknown }>> = {
  readonly [Name in keyof Table]?: (
    args: Table[Name]['args'],
  ) => Table[Name]['answer'] | Promise<Table[Name]['answer']>;
};

/** The calls of one caller. The handler has checked the types and sizes of their arguments. */
export interface ConsoleSource {
  readonly reads: Calls<Reads>;
  readonly actions: Calls<Actions>;
  /** If false, the handler refuses every action but `sign-in`. */
  readonly canAct: boolean;
  /** Missing on a server. Called only for one of these calls, and throws NOT_ADMIN to refuse the caller. */
  admin?(): Promise<Calls<AdminCalls>>;
}

/** A request of any HTTP server. */
export interface ConsoleRequest {
  readonly method: string;
  /** The path and query. The path may begin with any mount path. */
  readonly url: string;
  /** @param name In lower case. */
  header(name: string): string | undefined;
  /** Rejects with TOO_LARGE as soon as the body exceeds `bytesMax`. */
  body(bytesMax: number): Promise<string>;
  /** Called after the checks against cross-site requests. Throws an ApiError to refuse the caller. */
  source(): ConsoleSource | Promise<ConsoleSource>;
}

export interface ConsoleResponse {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string;
}
