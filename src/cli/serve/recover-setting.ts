// Parses --recover-from.

import type { RecoverFrom } from '../../etcd/server/config/config.ts';
import { usageError } from '../terminal/report.ts';
import type { GivenValue } from './go-flags.ts';

export function recoverFrom(value: GivenValue | undefined): RecoverFrom | null {
  if (value === undefined || value.text === '') return null;
  const [, member, cluster] = /^([^:]+)(?::([0-9a-f]{1,16}))?$/i.exec(value.text) ?? [];
  if (member !== undefined)
    return { member, cluster: cluster === undefined ? null : BigInt(`0x${cluster}`) };
  throw usageError(
    `${value.source}: ${JSON.stringify(value.text)} is not NAME:CLUSTER, a member's name and the cluster id in hexadecimal.`,
    ['give the name alone: that member then logs what would be lost, and the whole value'],
  );
}
