// The environment variables that supply the options of joinCluster().

import { invalid, wrongValue } from '../../../core/base/check-options.ts';
import { literalValueWarning, plainValue, switchValue } from '../../../core/base/variables.ts';
import { oneMachineValue } from '../../instances/open/system-instance-checks.ts';
import { runsJobs } from '../../node/backups/options.ts';
import type { AnyJoinOptions, Variables } from './options.ts';

export interface WithVariables {
  readonly options: AnyJoinOptions;
  readonly warnings: readonly string[];
  /** KONTIKI_RECOVER_FROM, which has no option. */
  readonly recoverFrom?: string | undefined;
}

/**
 * Fills the options that are undefined from the environment. An empty variable counts as unset.
 * @param exists Whether a file or directory has this path.
 */
export function withVariables(
  given: AnyJoinOptions,
  variables: Variables,
  exists: (path: string) => boolean,
): WithVariables {
  const warnings = byteOrderMarkWarnings(variables);
  /** `isLiteral` says whether 0.5 could use the value with its quotes and comment. */
  const text = (name: string, isLiteral = (_: string): boolean => false): string | undefined => {
    const literal = variables[name]?.trim() ?? '';
    const plain = plainValue(literal);
    if (plain === literal || !isLiteral(literal)) return plain || undefined;
    warnings.push(`${literalValueWarning(name)}.`);
    return literal;
  };
  const flag = (name: string): boolean | undefined => switchValue(name, variables[name]);
  const secret = (): AnyJoinOptions['secret'] =>
    secretOf(
      text('KONTIKI_SECRET', value => !/^(""|'')$/.test(value)),
      text('KONTIKI_SECRET_FILE', exists),
    );
  const role = given.role ?? text('KONTIKI_ROLE')?.toLowerCase() ?? 'member';
  if (role !== 'member' && role !== 'client')
    throw wrongValue('role (KONTIKI_ROLE)', role, 'member or client');
  const oneMachine = given.oneMachine ?? oneMachineValue(variables);
  const isRehearsal = flag('KONTIKI_REHEARSAL') === true;
  const base =
    isRehearsal && given.backups
      ? { ...given, backups: { ...given.backups, rehearsal: true } }
      : given;
  const options: AnyJoinOptions = {
    ...base,
    role,
    peers: given.peers ?? text('KONTIKI_PEERS', value => /^([./]|[a-z]:[\\/])/i.test(value)),
    store: given.store ?? text('KONTIKI_STORE', exists),
    zone: given.zone ?? text('KONTIKI_ZONE', () => true),
    secret: given.secret ?? (given.tls ? undefined : secret()),
    oneMachine: oneMachine === 'force' || oneMachine,
    // A rehearsal often has a copy of production's variables, so only the option lets it run jobs.
    runJobs: given.runJobs ?? (runsJobs(base) && flag('KONTIKI_RUN_JOBS')),
    isolated: given.isolated ?? isIsolated(variables),
    ...(given.dataDir !== undefined && {
      refuseEmptyCluster: given.refuseEmptyCluster ?? flag('KONTIKI_REFUSE_EMPTY_CLUSTER'),
    }),
  };
  if (isRehearsal && given.backups === undefined && options.isolated !== true)
    throw invalid(
      'KONTIKI_REHEARSAL is set, but the program has no option `backups` (under kontiki run: --backup), so this would be no rehearsal: it would run jobs, and contact the members that its data names. Give it a backup location, or remove the variable.',
    );
  if (given.dataDir === undefined || options.isolated === true) return { options, warnings };
  const address = given.address ?? text('KONTIKI_ADDRESS');
  const backups = backupsOf(base, text);
  const disk = { ...(address !== undefined && { address }), ...(backups && { backups }) };
  return { options: { ...options, ...disk }, warnings, recoverFrom: text('KONTIKI_RECOVER_FROM') };
}

/** The variables have the names of the server's. */
function backupsOf(
  { backups }: AnyJoinOptions,
  text: (name: string) => string | undefined,
): AnyJoinOptions['backups'] {
  const restoreFrom = text('KONTIKI_RESTORE_FROM');
  const ignored = text('KONTIKI_BACKUP_IGNORE_CLUSTERS');
  if (restoreFrom !== undefined && backups === undefined)
    throw invalid(
      'KONTIKI_RESTORE_FROM is set, but the program has no option `backups` that says where they are.',
    );
  if (ignored !== undefined && !/^\d+(\s*,\s*\d+)*$/.test(ignored))
    throw wrongValue('KONTIKI_BACKUP_IGNORE_CLUSTERS', ignored, 'cluster ids, separated by commas');
  if (backups === undefined || (restoreFrom ?? ignored) === undefined) return backups;
  const ids = ignored?.split(',').map(Number) ?? [];
  // The operator's choice is more recent than one that an earlier restore has left in the code.
  return {
    ...backups,
    restoreFrom: restoreFrom ?? backups.restoreFrom,
    ignoreClusters: [...(backups.ignoreClusters ?? []), ...ids],
  };
}

/** `node --env-file` keeps a file's byte order mark in the name of its first variable. */
function byteOrderMarkWarnings(variables: Variables): string[] {
  return Object.keys(variables).flatMap(key => {
    const name = /^\ufeff(?:export )?(\w+)$/.exec(key)?.[1];
    if (name === undefined || variables[name] !== undefined) return [];
    return `${name} is not set, because its .env file begins with a byte order mark. Save the file as UTF-8 without BOM.`;
  });
}

function secretOf(secret: string | undefined, file: string | undefined): AnyJoinOptions['secret'] {
  if (file === undefined) return secret;
  if (secret === undefined) return { file };
  throw invalid('KONTIKI_SECRET and KONTIKI_SECRET_FILE are both set. Keep one of them.');
}

/** A production server that inherits the variable from a laptop's file would serve from a temporary state. */
function isIsolated(variables: Variables): boolean | undefined {
  const { KONTIKI_ISOLATED: value = '', NODE_ENV: mode = '' } = variables;
  if (plainValue(value).toLowerCase() === 'force') return true;
  const isOn = switchValue('KONTIKI_ISOLATED', value);
  if (!isOn || !/^prod/i.test(plainValue(mode))) return isOn;
  throw invalid(
    'KONTIKI_ISOLATED is set with NODE_ENV=production, so this process would ignore its cluster and its data, and lose every write when it ends. Remove the variable. For a build or a test of a production build, set KONTIKI_ISOLATED=force.',
  );
}
