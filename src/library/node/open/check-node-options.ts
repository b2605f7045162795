// Checks the options of createNode() and the methods of a state machine.

import { checkNames, checkNumber, invalid, wrongValue } from '../../../core/base/check-options.ts';
import type { KontikiError } from '../../../core/base/errors.ts';
import { checkDuration } from '../../../shared/coordination/schedules/definition.ts';
import { CATALOGS } from '../backups/catalog.ts';
import { type BackupSettings, checkBackupSettings } from '../backups/options.ts';
import { describeMachine } from '../interfaces/description.ts';
import { isDurable } from '../interfaces/durable-state-machine.ts';
import type { Versioned } from '../interfaces/state-machine.ts';

/** The required options, each with the hint for its error. */
const REQUIRED = {
  id: 'a positive integer, unique to each node',
  peers: "the address of each node: { 1: 'host:port', ... }",
  machine: 'an object with apply(), snapshot() and restore()',
  storage: 'fileStorage(dir), or memoryStorage() for a node that may lose its data',
  transport: 'tcpTransport(), or memoryTransport(network) within one process',
};

/** The string 'false' from an environment variable would count as true. */
const SWITCHES = [
  'join',
  'rejoin',
  'autoRepair',
  'leaseReads',
  'refuseEmptyCluster',
  'finishUpgrade',
  'runJobs',
];
const DURABLE_METHODS = ['open', 'commit', 'flush', 'exportState', 'importState', 'close'];
const NAME_LENGTH_MAX = 255;
const METHODS = { storage: 'open', transport: 'create' } as const;

/** Throws INVALID_OPTION for an option that is missing, unknown or of the wrong type. */
export function checkNodeOptions(options: object, known: readonly string[]): void {
  checkNames(options, known);
  const values = options as Record<string, unknown>;
  for (const [name, wanted] of Object.entries(REQUIRED)) {
    if (!known.includes(name)) continue;
    const value = values[name];
    if (value === undefined || value === null) throw invalid(`${name} is missing: ${wanted}.`);
  }
  checkMachine(values.machine as object);
  if (!known.includes('storage') && isDurable(values.machine as object)) throw needsDiskError();
  for (const [name, method] of Object.entries(METHODS)) {
    if (!known.includes(name)) continue;
    const isMade = typeof (values[name] as Record<string, unknown>)[method] === 'function';
    if (!isMade) throw wrongValue(name, values[name], REQUIRED[name as keyof typeof METHODS]);
  }
  for (const name of SWITCHES) {
    const value = values[name] ?? false;
    if (typeof value !== 'boolean') throw wrongValue(name, value, 'true or false');
  }
  const { logger, backups } = values;
  if (backups !== undefined) {
    checkBackupSettings(backups as BackupSettings);
    checkContinuous(backups as BackupSettings, values.machine as object);
  }
  if (typeof (logger ?? {}) !== 'object')
    throw wrongValue('logger', logger, 'an object like console');
  checkJobOptions(values);
}

export function needsDiskError(): KontikiError {
  return invalid(
    'this state machine keeps its state on disk, so it needs joinCluster() with a `dataDir`, or it needs createNode() with a fixed id, peers and storage: fileStorage(dir). Without disks, use objectMachine().',
  );
}

function checkContinuous(
  { continuous = false, store, everyMs, cron }: BackupSettings,
  machine: object,
): void {
  if (typeof continuous !== 'boolean')
    throw wrongValue('backups.continuous', continuous, 'true or false');
  if (!continuous) return;
  if (describeMachine(machine).replayable === undefined)
    throw invalid('backups.continuous needs sqliteDatabase() as the machine.');
  if (!CATALOGS.has(store.load))
    throw invalid(
      'backups.continuous needs backupBucket() or backupDirectory(). A store with its own load() gets only full backups.',
    );
  if (everyMs === undefined && cron === undefined)
    throw invalid(
      'backups.continuous needs everyMs or cron, because the stored log expires with the full backups.',
    );
}

function checkJobOptions({
  name = 'host',
  scheduledRunsMax = 1,
  drainMs,
}: Record<string, unknown>): void {
  if (typeof name !== 'string' || name === '' || name.length > NAME_LENGTH_MAX)
    throw wrongValue('name', name, `a string of 1 to ${NAME_LENGTH_MAX} characters`);
  const isCount = Number.isSafeInteger(scheduledRunsMax) && (scheduledRunsMax as number) > 0;
  checkNumber('scheduledRunsMax', scheduledRunsMax, isCount, 'a positive integer');
  checkDuration('drainMs', (drainMs ?? 0) as number, 0);
}

export function checkMachine(machine: object): void {
  const has = (method: string) =>
    typeof (machine as Record<string, unknown>)[method] === 'function';
  const inParts = has('snapshotParts') || has('restoreParts');
  const ofMemory = inParts ? ['snapshotParts', 'restoreParts'] : ['snapshot', 'restore'];
  const methods = isDurable(machine) ? DURABLE_METHODS : ofMemory;
  const missing = ['apply', ...methods].find(method => !has(method));
  if (missing !== undefined) throw invalid(`the state machine has no ${missing}().`);
  const { commandVersion = 1, snapshotReadableFrom: from = 1 } = machine as Versioned<never>;
  const isInRange =
    Number.isSafeInteger(from) && from >= 1 && (from === 1 || from <= commandVersion);
  const range = `a whole number from 1 to the commandVersion, which is ${commandVersion}`;
  checkNumber('snapshotReadableFrom', from, isInRange, range);
}
