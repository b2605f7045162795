// The renewals of `kontiki lease keep-alive`, which go on through an outage for as long as the lease's TTL.

import { setTimeout as sleep } from 'node:timers/promises';
import { ClientError } from '../../etcd/client/client-error.ts';
import { isUnanswered } from '../../etcd/client/coordination/wait.ts';
import { ExitCode } from '../terminal/exit-codes.ts';
import { CliError } from '../terminal/report.ts';
import { request, type Session } from '../terminal/session.ts';
import { formatLease } from '../terminal/values.ts';

/** Renewals within one TTL. */
const RENEWALS = 3;
/** The longest timer delay. Node fires a longer timer immediately. */
const TIMER_MS_MAX = 2 ** 31 - 1;

/** Yields the TTL in seconds after each renewal, and returns when the lease has ended. */
export async function* renewals(session: Session, id: bigint): AsyncGenerator<number, void> {
  const { leases } = session.client;
  let ttl = await request(session, { kind: 'read' }, settings => leases.renew(id, settings));
  while (ttl > 0) {
    yield ttl;
    const ttlMs = Math.min(ttl * 1000, TIMER_MS_MAX);
    await sleep(ttlMs / RENEWALS);
    const deadlineMs = Math.max(ttlMs - ttlMs / RENEWALS, session.timeoutMs);
    ttl = await leases.renew(id, { deadlineMs }).catch(error => {
      throw error instanceof ClientError && isUnanswered(error)
        ? notRenewed(session, id, error)
        : error;
    });
  }
}

function notRenewed({ endpointsFlag }: Session, id: bigint, { text }: ClientError): CliError {
  const shown = formatLease(id);
  return new CliError({
    headline: `No server renewed lease ${shown} within its TTL, so it may have expired.`,
    details: [
      ['why', [text]],
      ['next', [`kontiki lease show ${shown}${endpointsFlag}     shows whether it still exists`]],
    ],
    exitCode: ExitCode.UNAVAILABLE,
  });
}
