// Creates the parts of a node around its core, gives each its inputs, and lists them.

import type { NodeId } from '../../../core/engine/raft/types.ts';
import type { AnyStateMachine } from '../interfaces/state-machine.ts';
import { Backups } from '../parts/backups.ts';
import { Coordination } from '../parts/coordination.ts';
import { Monitoring } from '../parts/monitoring.ts';
import { snapshotTurns } from '../parts/snapshot-turns.ts';
import { writerFor } from '../parts/transactions.ts';
import type { Writer } from '../transactions/writer.ts';
import { assembleCore, type NodeCore } from './core.ts';
import type { NodeInputs } from './inputs.ts';

export interface AssembledNode<M extends AnyStateMachine> extends NodeCore<M> {
  readonly coordination: Coordination;
  readonly backups: Backups;
  readonly writer: Writer | null;
  readonly monitoring: Monitoring;
}

export function assembleNode<M extends AnyStateMachine>(inputs: NodeInputs<M>): AssembledNode<M> {
  const { basics, timing, skipCommands } = inputs;
  const core = assembleCore(inputs);
  const { machine, replica, consistency, migrator, access, propose, commands, stamp, meter } = core;
  const common = { ...basics, machine, replica };
  const nameOf = (id: NodeId) => replica.membership.declared?.nameOf(id) ?? `node ${id}`;
  const catchUp = () => access.read(() => null);

  consistency.attach({
    machine,
    replica,
    serviceStatus: () => monitoring.serviceStatus(),
    serviceChanged: refusal => coordination.serviceChanged(refusal),
  });
  const coordination = new Coordination({
    ...common,
    ...inputs.coordination,
    propose,
    nameOf,
    read: core.readTables,
  });
  const backups = new Backups({
    ...common,
    settings: inputs.backups,
    dueTimes: core.backupTimes,
    skipCommands,
    access,
    checkGivesCopies: () => consistency.checkGivesCopies(),
  });
  const writer = writerFor({
    ...common,
    ...timing,
    commands,
    propose,
    stamp,
    nameOf,
    catchUp,
    lockRequests: () => coordination.locks.requestCount,
    checkServes: () => consistency.checkServes(),
  });
  const turns = snapshotTurns({
    ...common,
    electionMs: timing.electionMs,
    catchUp,
    lock: (name, options) => coordination.locks.lock(name, options),
  });
  const monitoring = new Monitoring({
    ...common,
    meter,
    backups,
    coordination,
    sources: [
      backups,
      consistency,
      core.forgottenKeys,
      migrator,
      writer,
      writer?.failedTransactions,
    ],
    refusal: () => consistency.faults?.refusal,
  });

  const parts = [
    consistency,
    commands,
    coordination,
    backups,
    migrator,
    writer,
    turns,
    monitoring,
    core.changeEvents,
  ];
  core.parts.push(...parts.filter(part => part !== null));
  return { ...core, coordination, backups, writer, monitoring };
}
