// The part of a node that runs transactions, if its state machine has them.

import { isMember } from '../../../core/engine/raft/quorum.ts';
import type { NodeId } from '../../../core/engine/raft/types.ts';
import type { Propose } from '../../../shared/coordination/host.ts';
import { LeasedReads } from '../transactions/leased-reads.ts';
import { Writer, type WriterHost } from '../transactions/writer.ts';
import type { PartInputs } from './part.ts';

type Given =
  | 'electionMs'
  | 'requestTimeoutMs'
  | 'commands'
  | 'stamp'
  | 'nameOf'
  | 'catchUp'
  | 'lockRequests'
  | 'checkServes';

interface Inputs extends PartInputs, Pick<WriterHost, Given> {
  readonly propose: Propose;
}

export function writerFor(inputs: Inputs): Writer | null {
  const { machine, replica, propose } = inputs;
  const { driver } = replica;
  const table = machine.backend?.transactions;
  if (!table) return null;
  const isInCluster = (node: NodeId) => isMember(replica.report().raft.config, node);
  return new Writer(table, {
    ...inputs,
    machine: () => machine.user,
    keys: () => machine.tables.keys,
    lease: new LeasedReads(driver, machine),
    hasWork: () => driver.hasWork === true,
    logWritten: () => driver.logWritten?.() ?? null,
    hasThread: driver.hasOwnThread === true,
    hasLeader: () => driver.leader !== 0,
    isMember: isInCluster,
    lockTable: () => machine.locks,
    proposeLock: order => propose({ kind: 'lock', order }, {}),
    hasRemoved: node => driver.isLeader && !isInCluster(node),
  });
}
