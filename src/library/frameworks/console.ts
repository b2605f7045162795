/**
 * The web console of an embedded cluster, as one handler for node:http, Express, Fastify and NestJS.
 *
 * @module kontiki/console
 */

import { checkNames, wrongValue } from '../../core/base/check-options.ts';
import { messageOf } from '../../core/base/errors.ts';
import { createConsoleHandler } from '../../shared/console/handler.ts';
import { ApiError } from '../../shared/console/source.ts';
import type { AnyStateMachine } from '../node/interfaces/state-machine.ts';
import type { KontikiNode } from '../node/runtime/node.ts';
import { type HttpRequest, type HttpResponse, requestOf, send } from './console/http.ts';
import { NodeSource } from './console/node-source.ts';

export type { HttpRequest, HttpResponse };

export interface ConsoleOptions<Request = HttpRequest> {
  /** Called for the page and for every call, with your framework's request. Anything but `true` refuses it with 403. */
  authorize(request: Request): boolean | Promise<boolean>;
  /** Allows running, pausing and cancelling jobs, and editing maps: for all, or where a function returns `true`. Default false. */
  readonly actions?: boolean | ((request: Request) => boolean | Promise<boolean>);
  /**
   * Allows the operator's commands of `kontiki`: removing members, making a backup, repairing replicas and reading SQL. For
   * all, or where a function returns `true`. Independent of `actions`. Each use is logged. Default false.
   */
  readonly admin?: boolean | ((request: Request) => boolean | Promise<boolean>);
}

/** The console's request handler. It answers every request that it gets, and never rejects. */
export type ConsoleHandler<Request = HttpRequest> = (
  request: Request,
  response: HttpResponse,
) => Promise<void>;

/** Consoles of one node share its measurements. */
const sources = new WeakMap<object, NodeSource>();

/** Creates a handler that serves the console and its JSON API under any path. Throws a KontikiError for invalid options. */
export function createConsole<M extends AnyStateMachine, Request extends HttpRequest = HttpRequest>(
  node: KontikiNode<M>,
  options: ConsoleOptions<Request>,
): ConsoleHandler<Request> {
  checkArguments(node, options);
  const { actions = false, admin = false } = options;
  const source = sources.get(node) ?? new NodeSource(node as KontikiNode<AnyStateMachine>);
  sources.set(node, source);
  const logError = (error: unknown) =>
    node.inspector.logError(`the console could not answer a request: ${messageOf(error)}`);
  const handle = createConsoleHandler({ onError: logError });

  async function sourceFor(request: Request) {
    if ((await options.authorize(request)) !== true)
      throw new ApiError('FORBIDDEN', 'You are not allowed to use this console.');
    const calls = source.calls(await allows(actions, request));
    return { ...calls, admin: () => adminFor(request) };
  }

  async function adminFor(request: Request) {
    if (await allows(admin, request)) return source.admin;
    throw new ApiError('NOT_ADMIN', "You are not allowed to use the operator's commands.");
  }

  return async (request, response) => {
    try {
      await send(response, await handle(requestOf(request, () => sourceFor(request))));
    } catch (error) {
      logError(error);
    }
  };
}

async function allows<Request>(
  permission: NonNullable<ConsoleOptions<Request>['actions']>,
  request: Request,
): Promise<boolean> {
  return (typeof permission === 'function' ? await permission(request) : permission) === true;
}

function checkArguments(
  node: { readonly inspector?: unknown },
  options: ConsoleOptions<never>,
): void {
  if (node?.inspector === undefined)
    throw wrongValue('node', node, 'a node, as `await joinCluster()` returns it');
  if (typeof options?.authorize !== 'function')
    throw wrongValue(
      'authorize',
      options?.authorize,
      'a function that returns true for the requests that may see the console',
    );
  checkNames(options, ['authorize', 'actions', 'admin']);
  for (const name of ['actions', 'admin'] as const) {
    if (!['undefined', 'boolean', 'function'].includes(typeof options[name]))
      throw wrongValue(name, options[name], 'true, false or a function');
  }
}
