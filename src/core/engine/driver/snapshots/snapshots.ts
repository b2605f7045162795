// The snapshot files of a running node: those that it makes, sends to followers and gets from a leader.

import type { LogIndex } from '../../raft/types.ts';
import type { Applier } from '../apply/applier.ts';
import type { LoopOptions } from '../driver-types.ts';
import { type MakerHost, SnapshotMaker } from './maker.ts';
import { SnapshotReceiver } from './receiver.ts';
import { SnapshotSender } from './sender.ts';

/** Holds the parts of a node that make, send and receive snapshots. */
export class Snapshots {
  readonly maker: SnapshotMaker;
  readonly sender: SnapshotSender;
  readonly receiver: SnapshotReceiver;

  constructor(
    options: LoopOptions,
    applier: Applier,
    lastIndex: LogIndex,
    host: Omit<MakerHost, 'isReceiving'>,
  ) {
    const { machine, store, clock, limits, events = {} } = options;
    const receiver = new SnapshotReceiver(store, clock, events, host);
    const maker = new SnapshotMaker(
      { machine, store, clock, limits, events, applier, lastIndex },
      { ...host, isReceiving: () => receiver.isReceiving },
    );
    const chunkBytes = limits.snapshotChunkBytes;
    this.sender = new SnapshotSender({ store, clock, chunkBytes, applier, maker }, host);
    this.maker = maker;
    this.receiver = receiver;
  }

  sweep(now: number): void {
    this.sender.sweep(now);
    this.receiver.sweep(now);
    this.maker.sweep(now, this.sender.isSending);
  }

  close(): Promise<void> {
    this.maker.stop();
    return this.sender.stop();
  }
}
