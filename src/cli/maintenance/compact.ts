// `kontiki compact`: discards the history before a revision.

import { buildCommand } from '@stricli/core';
import { etcdErrors } from '../../etcd/api/errors.ts';
import { ClientError } from '../../etcd/client/client-error.ts';
import type { CliContext } from '../terminal/context.ts';
import { argument, flag } from '../terminal/flags.ts';
import { printDone } from '../terminal/result.ts';
import {
  type ClientFlags,
  clientAliases,
  clientFlags,
  request,
  runClientCommand,
} from '../terminal/session.ts';
import { parseCount } from '../terminal/values.ts';

const SCHEMA = 'kontiki.compact/1';

interface CompactFlags extends ClientFlags {
  readonly physical: boolean;
}

function compact(
  this: CliContext,
  { physical, ...flags }: CompactFlags,
  revision: number,
): Promise<void> {
  return runClientCommand(this, flags, async session => {
    const check = `kontiki compact ${revision}${session.endpointsFlag}`;
    const action = { kind: 'write', check, isIdempotent: true, isSlow: physical } as const;
    const wasCompacted = await request(session, action, async settings => {
      try {
        await session.client.compact(revision, { physical, ...settings });
        return false;
      } catch (error) {
        if (error instanceof ClientError && error.text === etcdErrors.compacted.text) return true;
        throw error;
      }
    });
    const text = `the history before revision ${revision} ${wasCompacted ? 'was discarded already' : 'is discarded'}`;
    return printDone(session, { schema: SCHEMA, revision, wasCompacted }, text);
  });
}

export const compactCommand = buildCommand<CompactFlags, [number], CliContext>({
  func: compact,
  parameters: {
    positional: {
      kind: 'tuple',
      parameters: [argument(parseCount, 'REVISION', 'The oldest revision to keep')],
    },
    flags: {
      ...clientFlags,
      physical: flag('Wait until the member has removed the old versions; the timeout is then 10m'),
    },
    aliases: clientAliases,
  },
  docs: {
    brief: 'Discard the history before a revision',
    fullDescription:
      'Discards the old versions of keys on all members. Current values stay. Reads and watches of earlier\nrevisions fail afterwards. `kontiki status -o table` shows the current revision. It is safe to repeat this command.',
  },
});
