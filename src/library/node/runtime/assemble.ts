// Creates the state machine, the replica and the parts of a node, and gives each its inputs.

import type { CallOptions } from '../../../core/base/call.ts';
import { wallOf } from '../../../core/base/clock.ts';
import type { Codec } from '../../../core/base/json-codec.ts';
import type { NodeId } from '../../../core/raft/types.ts';
import { dueTimes } from '../backups/options.ts';
import { ChangeFeed } from '../calls/change-feed.ts';
import { StampGate } from '../calls/stamp-gate.ts';
import { StateAccess } from '../calls/state-access.ts';
import { proposerFor, TypedDriver } from '../calls/typed-driver.ts';
import { Consistency } from '../consistency/consistency.ts';
import { newStamp } from '../formats/stamp.ts';
import {
  type AnyStateMachine,
  type CommandOf,
  jsonCodec,
  type ResultOf,
} from '../interfaces/state-machine.ts';
import type { MachineSettings } from '../machine/machine-settings.ts';
import { TypedMachine } from '../machine/typed-machine.ts';
import { ForgottenKeys } from '../observed/forgotten-keys.ts';
import { Meter } from '../observed/meter.ts';
import { Backups } from '../parts/backups.ts';
import { Coordination } from '../parts/coordination.ts';
import { Monitoring } from '../parts/monitoring.ts';
import { eventsFor, type NodePart } from '../parts/part.ts';
import { snapshotTurns } from '../parts/snapshot-turns.ts';
import { writerFor } from '../parts/transactions.ts';
import { Migrator } from '../versions/migrator.ts';
import type { NodeInputs } from './inputs.ts';

export type AssembledNode<M extends AnyStateMachine> = ReturnType<typeof assembleNode<M>>;

export function assembleNode<M extends AnyStateMachine>(inputs: NodeInputs<M>) {
  const { basics, timing, skipCommands } = inputs;
  const core = assembleCore(inputs);
  const { machine, replica, consistency, migrator, access, propose, commands, stamp, meter } = core;
  const common = { ...basics, machine, replica };
  const nameOf = (id: NodeId) => replica.membership.declared?.nameOf(id) ?? `node ${id}`;
  const catchUp = () => access.read(() => null);

  consistency.attach({
    ...{ machine, replica },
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
    ...{ settings: inputs.backups, dueTimes: core.backupTimes, skipCommands, access },
    checkGivesCopies: () => consistency.checkGivesCopies(),
  });
  const writer = writerFor({
    ...common,
    ...{ ...timing, commands, propose, stamp, nameOf, catchUp },
    lockRequests: () => coordination.locks.requestCount,
    checkServes: () => consistency.checkServes(),
  });
  const turns = snapshotTurns({
    ...common,
    ...{ electionMs: timing.electionMs, catchUp },
    lock: (name, options) => coordination.locks.lock(name, options),
  });
  const monitoring = new Monitoring({
    ...common,
    ...{ meter, backups, coordination },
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

/** The state machine, its replica, and the calls to them. All parts use those. */
function assembleCore<M extends AnyStateMachine>(inputs: NodeInputs<M>) {
  const { basics, timing, checks, codecs, skipCommands, durableState } = inputs;
  const { clock, log, warn } = basics;
  const { createCalendar, channel } = inputs.coordination;
  // An invalid cron expression must throw before the replica exists.
  const backupTimes = inputs.backups && dueTimes(inputs.backups, createCalendar, wallOf(clock));
  const parts: NodePart[] = [];
  const state = { hasEnded: false, savesState: false };
  const command = (codecs.command as Codec<unknown> | undefined) ?? jsonCodec;
  const result = (codecs.result as Codec<unknown> | undefined) ?? jsonCodec;
  const meter = new Meter({ ...basics, channel });
  const forgottenKeys = new ForgottenKeys(clock, warn);
  const consistency = new Consistency(
    { ...basics, ...timing, ...checks },
    inputs.machine.commandVersion ?? 1,
  );
  const changes: ChangeFeed<CommandOf<M>, ResultOf<M>> = new ChangeFeed(command, result, () =>
    machine.tables.agreement?.recordRead(),
  );
  const settings: MachineSettings = {
    ...{ log, skipCommands, devChecks: checks.devChecks, ...consistency.machineSettings },
    now: () => clock.now(),
    endOfTurn: run => clock.endOfTurn(run),
    recentChanges: isAsked =>
      (isAsked || state.savesState) && !durableState ? changes.encodeHistory() : null,
    onRestored(newer, history) {
      consistency.versions.problems.restored(newer);
      changes.loaded(machine.applied.index, machine.tables.lastChangeIndex, history);
    },
    onKeyEvicted: (ageMs, count) => forgottenKeys.evicted(ageMs, count),
  };
  const machine: TypedMachine<M> = new TypedMachine(inputs.machine, codecs, settings, durableState);
  machine.state.description.warnWith(warn);
  const events = eventsFor(parts, error => {
    machine.stopped();
    state.hasEnded = true;
    machine.maps.end(error);
    changes.end(error);
  });
  const replica = inputs.createReplica(machine, events);
  const guest = replica.kind === 'disk' ? undefined : replica.guest;
  const changeEvents: NodePart = {
    applied: (entries, results) => changes.publish(entries, results, guest?.pastIndex() ?? 0),
    restored: meta =>
      changes.restored(meta.last.index, machine.tables.lastChangeIndex, guest?.pastIndex()),
  };

  const format = () => replica.membership.formats;
  const stamp = () => newStamp(Math.max(0, Math.floor(wallOf(clock))), basics.random, format());
  const schema = machine.backend?.schema;
  const migrator = schema
    ? new Migrator(machine, schema, { ...basics, ...timing, replica, stamp })
    : null;
  // A guest or client has the tables of locks and schedules too.
  const reader = guest ?? replica.driver;
  const beforeStamped = () => consistency.types.checkIfChanged();
  const commands = new TypedDriver(replica.driver, result, clock, {
    gate: migrator ?? undefined,
    stamps: new StampGate({ clock, ...timing, reader, format, stamp, beforeStamped }),
  });
  const propose = proposerFor(commands, sink => meter.timed(sink));
  const access = new StateAccess({
    ...{ clock, propose, machine, replica, migrator, logError: basics.failed },
    hasEnded: () => state.hasEnded,
  });
  const readTables = <R>(query: () => R, options: CallOptions = {}) =>
    access.readOn(reader, query, options);
  return {
    ...{ parts, state, machine, replica, consistency, migrator, meter, forgottenKeys, backupTimes },
    ...{ command, commands, propose, access, readTables, stamp, changes, changeEvents },
  };
}
