// Finds the entry after which a node may continue a chain.

import { isFromElsewhere, type Lineage } from '../../../../core/members/lineage.ts';
import { type LogPoint, pathFrom } from './chain.ts';
import type { StoredLog } from './stored-log.ts';

export interface ChainEnd {
  readonly backup: LogPoint;
  /** The last stored entry. In an idle cluster it precedes the newest backup. */
  readonly last: LogPoint;
}

/** Returns the reason instead, if a restore of the cluster's newest backup would not reach the end of the chain. */
export async function findChainEnd(
  log: StoredLog,
  chain: string,
  own: Lineage,
): Promise<ChainEnd | string> {
  let end: ChainEnd | null = null;
  for await (const { cluster, lineage, position, log: link } of log.newestBackups()) {
    if (cluster !== own.cluster || isFromElsewhere(lineage, own)) continue;
    if (link?.chain !== chain) break;
    const point = { index: position, mark: link.mark };
    const backup: LogPoint = end?.backup ?? point;
    const segments = await log.list(chain, position);
    const { problem } = pathFrom(backup, segments);
    if (problem !== null) return problem;
    end = { backup, last: segments.at(-1)?.last ?? point };
    if (segments.length > 0) break;
  }
  return end ?? 'the newest backup does not belong to the stored log';
}
