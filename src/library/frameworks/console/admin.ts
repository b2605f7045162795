// The operator's commands on an embedded node. Each is logged before it runs, and again if it fails.

import { KontikiError } from '../../../core/base/errors.ts';
import type { MemberName } from '../../../shared/console/api.ts';
import { ApiError, type ConsoleSource } from '../../../shared/console/source.ts';
import { BucketError } from '../../node/backups/catalog.ts';
import type { AnyStateMachine } from '../../node/interfaces/state-machine.ts';
import type { KontikiNode } from '../../node/runtime/node.ts';
import { excerptOf } from '../../sqlite/sql/excerpt.ts';
import { apiErrorOf } from './api-error.ts';
import { readSql } from './sql.ts';

type Node = KontikiNode<AnyStateMachine>;
type AdminSource = Awaited<ReturnType<NonNullable<ConsoleSource['admin']>>>;

export function adminCalls(node: Node): AdminSource {
  const { inspector } = node;
  const stopped = new AbortController();
  const stop = () => stopped.abort(new Error('the node has stopped'));
  node.closed.then(stop, stop);
  return {
    'member-remove': ({ member, force = false }) =>
      logged(
        node,
        `member remove ${JSON.stringify(member)}${force ? ' --force' : ''}`,
        async () => {
          const found = memberOf(node, member);
          await node.members.remove(Number(found.id), { force });
          return found;
        },
      ),
    'scale-down': ({ keep }) =>
      logged(node, `member scale-down --keep ${JSON.stringify(keep)}`, async () => ({
        removed: await inspector.scaleDown([...new Set(keep.split(','))]),
      })),
    backup: () =>
      logged(node, 'backup now', async () => {
        const { cluster, index, createdAt } = await inspector.saveBackup(stopped.signal);
        return { cluster: String(cluster), index, createdAt: createdAt.getTime() };
      }),
    sql: ({ sql }) =>
      logged(node, `sql ${JSON.stringify(excerptOf(sql))}`, () => readSql(node, sql), false),
    repair: ({ keep }) =>
      logged(node, `repair --keep ${JSON.stringify(keep)}`, async () => {
        const found = memberOf(node, keep);
        await node.repair({ keep: Number(found.id) });
        return found;
      }),
  };
}

/**
 * Runs an operator's command, and logs it as a warning, which is shown by every logger and without one too. `logsReason` is
 * false if the error may quote what the command leaves out.
 */
export async function logged<Answer>(
  { inspector }: Pick<Node, 'inspector'>,
  command: string,
  run: () => Promise<Answer>,
  logsReason = true,
): Promise<Answer> {
  inspector.warn(`console: an operator runs ${command}`);
  try {
    return await run();
  } catch (error) {
    const failure = failureOf(error);
    if (failure instanceof ApiError)
      inspector.warn(
        `console: ${command} has failed: ${logsReason ? failure.message : failure.code}`,
      );
    throw failure;
  }
}

/** The error of a user's backup store may have its credentials, so the handler only logs it. */
function failureOf(error: unknown): unknown {
  if (error instanceof BucketError)
    return new ApiError('UNAVAILABLE', `The node ${error.message}.`);
  return error instanceof KontikiError ? apiErrorOf(error) : error;
}

export function memberOf({ inspector }: Pick<Node, 'inspector'>, given: string): MemberName {
  const { members } = inspector.clusterReport();
  const [found, other] = members.filter(({ id, name }) => id === given || name === given);
  if (found !== undefined && other === undefined) return { id: found.id, name: found.name };
  if (other !== undefined)
    throw new ApiError('BAD_REQUEST', `${JSON.stringify(given)} matches several members.`);
  const names = members.map(({ name }) => name).join(', ');
  throw new ApiError(
    'NOT_FOUND',
    `There is no member ${JSON.stringify(given)}. The members are ${names}.`,
  );
}
