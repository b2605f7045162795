// ETCD_* variables for the flags that 0.4 added. etcd and 0.3 ignore them, so they may belong to another program, such as
// the operator's backup script. An unusable value gives a warning. Flags and KONTIKI_* variables stay strict.

import { ConfigError, type ServerConfig } from '../../etcd/server/config/config.ts';
import { checkAutoMembers } from '../../etcd/server/startup/auto-members.ts';
import { CliError } from '../terminal/report.ts';
import { BACKUP_CHECKS, mayBeForeignBackup } from './backup-settings.ts';
import type { GivenSettings } from './given-settings.ts';
import { booleanOf, type GivenValue, isEtcdVariable } from './go-flags.ts';
import { recoverFrom } from './recover-setting.ts';
import type { Check, Given } from './serve-flags.ts';

/** The other switches of 0.4 are in released-settings.ts. */
const CHECKS: Readonly<Record<string, Check>> = {
  ...BACKUP_CHECKS,
  'recover-from': recoverFrom,
  'refuse-empty-cluster': booleanOf,
};

export function dropUnusableVariables(settings: GivenSettings): GivenSettings {
  const given = new Map(settings.given);
  const warnings = [...settings.warnings];
  let hasUnusableBackup = false;
  for (const [name, check] of Object.entries(CHECKS)) {
    const value = given.get(name);
    if (value === undefined || !isEtcdVariable(value)) continue;
    try {
      check(value, given);
    } catch (error) {
      if (!(error instanceof CliError)) throw error;
      const safe = safeValue(name, value, given);
      if (safe === null) given.delete(name);
      else given.set(name, { ...value, text: safe.text });
      warnings.push(`${error.message} ${safe?.effect ?? 'The variable is ignored'}`);
      hasUnusableBackup ||= name in BACKUP_CHECKS;
    }
  }
  const usable = { given, warnings };
  return hasUnusableBackup && mayBeForeignBackup(given) ? withoutSchedule(usable) : usable;
}

/** The replacement for an unusable value where the default could lose data. */
function safeValue(name: string, { text }: GivenValue, given: Given) {
  if (name === 'backup-keep' && given.get('backup-dir')?.text)
    return { text: String(Number.MAX_SAFE_INTEGER), effect: 'No backup is removed' };
  if (name === 'refuse-empty-cluster' && /^(y|yes|on|true|enabled?)$/i.test(text.trim()))
    return { text: 'true', effect: 'It counts as true' };
  return null;
}

/** Default settings could fill another program's directory, or rotate a month of daily backups away in a day. */
function withoutSchedule(settings: GivenSettings): GivenSettings {
  const given = new Map(settings.given);
  given.set('backup-schedule', { text: 'off', source: 'ETCD_BACKUP_SCHEDULE' });
  given.delete('backup-time-zone');
  const warning =
    'this member makes no backups, because an ETCD_BACKUP_* variable is unusable. If these variables are meant for Kontiki, correct them and rename them to KONTIKI_BACKUP_*';
  return { given, warnings: [...settings.warnings, warning] };
}

/** Whether ETCD_AUTO_MEMBERS is usable depends on the rest of the configuration. */
export function dropUnusableAutoMembers(
  config: ServerConfig,
  given: Given,
): { config: ServerConfig; warnings: readonly string[] } {
  const value = given.get('auto-members');
  try {
    if (value !== undefined && isEtcdVariable(value)) checkAutoMembers(config);
    return { config, warnings: [] };
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    const warnings = [`ETCD_AUTO_MEMBERS is ignored: ${error.message}`];
    return { config: { ...config, autoMembers: false }, warnings };
  }
}
