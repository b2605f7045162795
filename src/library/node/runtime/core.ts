// Creates the state machine of a node, its replica, and the calls to them. All parts use those.

import type { CallOptions } from '../../../core/base/call.ts';
import { wallOf } from '../../../core/base/clock.ts';
import type { Codec } from '../../../core/base/json-codec.ts';
import type { BackupTimes } from '../../../core/replica/backup-policy.ts';
import type { NodeReplica } from '../../../core/replica/replica.ts';
import type { Propose } from '../../../shared/coordination/host.ts';
import { dueTimes } from '../backups/options.ts';
import { ChangeFeed } from '../calls/change-feed.ts';
import { StampGate } from '../calls/stamp-gate.ts';
import { StateAccess } from '../calls/state-access.ts';
import { proposerFor, TypedDriver } from '../calls/typed-driver.ts';
import { Consistency } from '../consistency/consistency.ts';
import { newStamp, type Stamp } from '../formats/stamp.ts';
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
import { eventsFor, type NodePart } from '../parts/part.ts';
import { Migrator } from '../versions/migrator.ts';
import type { NodeInputs } from './inputs.ts';

export interface NodeCore<M extends AnyStateMachine> {
  /** Empty at first. They get the replica's events. */
  readonly parts: NodePart[];
  /** `savesState` is set once close() has asked for a snapshot. */
  readonly state: { hasEnded: boolean; savesState: boolean };
  readonly machine: TypedMachine<M>;
  readonly replica: NodeReplica;
  readonly consistency: Consistency;
  readonly migrator: Migrator | null;
  readonly meter: Meter;
  readonly forgottenKeys: ForgottenKeys;
  readonly backupTimes: BackupTimes | null | undefined;
  readonly command: Codec<unknown>;
  readonly commands: TypedDriver;
  readonly propose: Propose;
  readonly access: StateAccess<M>;
  readonly changes: ChangeFeed<CommandOf<M>, ResultOf<M>>;
  readonly changeEvents: NodePart;
  /** Runs the query once the local locks and schedules are up to date. */
  readTables<R>(query: () => R, options?: CallOptions): Promise<R>;
  stamp(): Stamp;
}

export function assembleCore<M extends AnyStateMachine>(inputs: NodeInputs<M>): NodeCore<M> {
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
    log,
    skipCommands,
    devChecks: checks.devChecks,
    ...consistency.machineSettings,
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
    stamps: new StampGate({ clock, ...timing, reader, format, beforeStamped }),
  });
  const propose = proposerFor(commands, sink => meter.timed(sink));
  const access = new StateAccess({
    clock,
    propose,
    machine,
    replica,
    migrator,
    hasEnded: () => state.hasEnded,
  });
  const readTables = <R>(query: () => R, options: CallOptions = {}) =>
    access.readOn(reader, query, options);
  return {
    parts,
    state,
    machine,
    replica,
    consistency,
    migrator,
    meter,
    forgottenKeys,
    backupTimes,
    command,
    commands,
    propose,
    access,
    readTables,
    stamp,
    changes,
    changeEvents,
  };
}
