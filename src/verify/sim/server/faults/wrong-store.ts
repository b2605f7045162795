// A store that is wrong but has valid checksums, as after a fault of the memory. Once it is outvoted, it must not spread.

import { Table } from '../../../../etcd/kv/backend/backend.ts';
import { compareBytes, copyOf } from '../../../../etcd/kv/bytes.ts';
import { revisionKey } from '../../../../etcd/kv/mvcc/record.ts';
import { until } from '../context.ts';
import type { Pod } from '../platform/pod.ts';
import { onePod, type Strike } from './fault.ts';

const COMPARISON_MS_MAX = 40_000;

export async function wrongStore(strike: Strike): Promise<void> {
  const { platform, lineage, episode } = strike;
  const { main, context } = platform;
  const pod = onePod(strike);
  const cluster = lineage.clusterOf(pod);
  if (cluster === null || main.values.replicas < 3 || episode.struck.includes('wrongStore')) return;
  const key = revisionKey(Math.max(0, ...cluster.writes.values()), 0);
  const right = recordAt(pod, key);
  if (right === undefined || !pod.container!.process.admits()) return;
  // The record ends with its value.
  const wrong = right.with(-1, right.at(-1)! ^ 1);
  strike.record(`a value in the store of ${pod.name} changes`);
  const { kv, storeCheck, id } = pod.member!;
  kv.store.backend.put(Table.LOG, key, wrong, false);
  const isOutvoted = () => storeCheck.alarms.get(id)?.isOutvoted === true;
  const holders = () =>
    main.pods.filter(one => compareBytes(recordAt(one, key) ?? right, wrong) === 0);
  await until(context, () => isOutvoted() || kv.isClosed, COMPARISON_MS_MAX);
  if (!isOutvoted() || holders().some(one => one !== pod)) return;
  context.judge.mark('server.outvoted');
  episode.checks.push(() => {
    // A recovery or a backup from before the comparison may carry the value into another cluster.
    if (lineage.active !== cluster) return;
    context.judge.check('A-13', pod.node, holders().length === 0, () => {
      return `a healthy cluster has the value of the outvoted store of ${pod.name}`;
    });
  });
}

function recordAt({ member }: Pod, key: Uint8Array): Uint8Array | undefined {
  if (member === null || member.kv.isClosed) return undefined;
  try {
    const record = member.kv.store.backend.get(Table.LOG, key);
    return record && copyOf(record);
  } catch {
    // Another fault has damaged the record, and the server stops for that.
    return undefined;
  }
}
