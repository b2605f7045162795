// node.repair() for instances. Instances resolve differences between their states by themselves, so a repair mainly
// acknowledges the reported losses.

import type { CallOptions } from '../../../core/base/call.ts';
import { call } from '../../../core/base/call.ts';
import { invalid } from '../../../core/base/check-options.ts';
import type { Clock } from '../../../core/base/clock.ts';
import { pause } from '../../../core/base/clock.ts';
import type { Outcome } from '../../../core/base/errors.ts';
import { KontikiError } from '../../../core/base/errors.ts';
import type { NodeId } from '../../../core/engine/raft/types.ts';
import { NO_NODE } from '../../../core/engine/raft/types.ts';
import type { InstanceReplica } from '../../../core/replica/replica.ts';
import { internalCommandData } from '../../node/formats/envelope.ts';
import type { StateRecord } from './state-record.ts';
import type { AgreementCommand } from './table.ts';

const POLL_MS = 100;

interface RepairHost {
  readonly clock: Clock;
  readonly record: StateRecord;
  readonly replica: InstanceReplica;
}

export async function keepState(
  { clock, record, replica }: RepairHost,
  keep: NodeId,
  options: CallOptions & { readonly timeoutMs: number },
): Promise<void> {
  const { driver, membership } = replica;
  const until = clock.now() + options.timeoutMs;
  const catchUp = (outcome: Outcome) => call(options, outcome, sink => driver.read(sink));
  await catchUp('not-applied');
  const known = [
    driver.id,
    replica.report().raft.leader,
    ...(membership.instances ?? []).map(({ id }) => id),
  ];
  if (!known.includes(keep))
    throw invalid(`keep must be an instance (${[...new Set(known)].join(', ')}), but is ${keep}.`);
  const order: AgreementCommand = { do: 'keep', node: keep };
  await call(options, 'unknown', sink =>
    driver.propose(internalCommandData({ kind: 'agree', order }), sink),
  );
  while (record.table.keep !== NO_NODE) {
    if (clock.now() >= until)
      throw new KontikiError(
        'TIMEOUT',
        'unknown',
        'the replicas have not compared their states yet. The repair goes on.',
      );
    await pause(clock, POLL_MS);
    await catchUp('unknown');
  }
}
