// `kontiki transfer-leader` at a launcher's admin port.

import { messageOf } from '../../../core/base/errors.ts';
import type { AdminCalls } from '../../../shared/console/api.ts';
import { ApiError } from '../../../shared/console/source.ts';
import { logged, memberOf } from '../../frameworks/console/admin.ts';
import type { Launcher } from '../launcher/launcher.ts';
import { NotMoved } from '../launcher/transfer.ts';
import type { RunNode } from '../state/run-state.ts';

type Call = AdminCalls['transfer-leader'];

export function transferCall({ node, launcher }: { node: RunNode; launcher: Launcher }): {
  'transfer-leader'(args: Call['args']): Promise<Call['answer']>;
} {
  return {
    'transfer-leader': ({ member }) =>
      logged(node, `transfer-leader ${JSON.stringify(member)}`, async () => {
        const found = memberOf(node, member);
        const hasMoved = await launcher.transfer(Number(found.id)).catch(error => {
          throw error instanceof NotMoved
            ? new ApiError('CONFLICT', `The application was not moved: ${error.message}.`)
            : new ApiError(
                'OUTCOME_UNKNOWN',
                `The application may still move: ${messageOf(error)}.`,
              );
        });
        return { ...found, hasMoved };
      }),
  };
}
