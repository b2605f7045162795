// A Kontiki and an etcd, both new, for one seed.

import { spawnSync } from 'node:child_process';
import { compareBytes } from '../../../src/etcd/kv/bytes.ts';
import { ProcessCluster } from '../processes.ts';
import { compareServers, type Release } from './compare.ts';
import { Server } from './server.ts';

export interface Pair {
  readonly seed: number;
  readonly steps: number;
  /** The program. */
  readonly etcd: string;
}

export async function compareSeed({ seed, steps, etcd }: Pair): Promise<void> {
  const [own, other] = await Promise.all([
    ProcessCluster.start({ size: 1 }),
    ProcessCluster.start({ size: 1, command: [etcd] }),
  ]);
  const ours = new Server('Kontiki', own.endpoints[0]!);
  const theirs = new Server('etcd', other.endpoints[0]!);
  const release = isBefore37(etcd) ? OLDER : NEWEST;
  try {
    await compareServers({ seed, steps, ours, theirs, release });
  } finally {
    for (const server of [ours, theirs]) server.close();
    await Promise.all([own.stop(), other.stop()]);
  }
}

function isBefore37(etcd: string): boolean {
  const version = /Version: 3\.(\d+)/.exec(String(spawnSync(etcd, ['--version']).stdout));
  return Number(version?.[1]) < 7;
}

const NEWEST: Release = { isLeftOut: () => false, areAlike: (_, ours, theirs) => ours === theirs };

const OLDER: Release = {
  /** Fields are missing in these answers, and a watch is said to be made before it is refused. */
  isLeftOut(step) {
    if (step.kind === 'call') return step.call.name === 'Alarm' || step.call.name === 'HashKV';
    if (step.kind === 'stream') return true;
    if (step.kind !== 'watch') return false;
    const { key, rangeEnd, startRevision } = step.create;
    const isEndless = rangeEnd.length === 0 || rangeEnd[0] === 0;
    return startRevision < 0 || (!isEndless && compareBytes(key, rangeEnd) >= 0);
  },
  /** Of several reasons to refuse a transaction another one is named. */
  areAlike(step, ours, theirs) {
    const areRefusals = /^\d/.test(ours) && /^\d/.test(theirs);
    const isTxn = step.kind === 'call' && step.call.name === 'Txn';
    return ours === theirs || (isTxn && areRefusals);
  },
};
