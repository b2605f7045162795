// Values that an earlier release ignored and that are invalid today. A start script that worked with that release
// must keep working, so such a value is dropped with a warning.

import { systemHost } from '../../core/base/system-host.ts';
import { hasMember } from '../../etcd/server/files/data-dir.ts';
import { CliError } from '../terminal/report.ts';
import { progressInterval, retention } from './compaction-settings.ts';
import { dataDirOf, type GivenSettings } from './given-settings.ts';
import { booleanOf, durationOf, type GivenValue, integerOf, isVariable } from './go-flags.ts';
import { formatOf } from './log-settings.ts';
import { checkSupported } from './other-flags.ts';
import { bcryptCost } from './serve-access.ts';
import type { Check } from './serve-flags.ts';
import { jwtConfig } from './serve-tokens.ts';

type Checks = Readonly<Partial<Record<string, Check>>>;

/** An earlier release accepted these flags with any value. */
const FORMERLY_IGNORED: Checks = {
  'max-learners': integerOf,
  'auth-token': jwtConfig,
  'auth-token-ttl': integerOf,
  'bcrypt-cost': bcryptCost,
  'enable-grpc-gateway': booleanOf,
  'strict-reconfig-check': booleanOf,
  'warning-unary-request-duration': value => durationOf(value),
  'warning-apply-duration': value => durationOf(value),
  'log-format': formatOf,
  'watch-progress-notify-interval': value => hasOldName(value) && progressInterval(value),
};

/** An earlier release did not know these settings: it refused the flag, but ignored the variable. */
const FORMERLY_UNKNOWN: Checks = {
  debug: booleanOf,
  ui: booleanOf,
  'ui-actions': booleanOf,
  'auto-defrag': booleanOf,
  'auto-members': booleanOf,
  'auto-repair': booleanOf,
  'allow-insecure-peers': booleanOf,
  'memory-mlock': value => checkSupported('memory-mlock', value),
  'experimental-enable-v2v3': value => checkSupported('experimental-enable-v2v3', value),
  'snapshot-catchup-entries': value => hasOldName(value) && integerOf(value),
};

/** Only the first release ignored these flags. A member with data may date from then; a new member is refused. */
const IGNORED_BY_FIRST_RELEASE: Checks = {
  'watch-progress-notify-interval': progressInterval,
  // The retention is checked first, together with the mode, so it is never read in a mode that was not meant.
  'auto-compaction-retention': (_, given) => retention(given),
  'auto-compaction-mode': (_, given) => retention(given),
};

/** Switches that an earlier release accepted with an empty value, meaning off. */
const OFF_WHEN_EMPTY = ['client-cert-auth', 'auto-tls', 'peer-client-cert-auth', 'peer-auto-tls'];

export function dropInvalidLegacyValues(settings: GivenSettings): GivenSettings {
  const given = new Map(settings.given);
  const warnings = [...settings.warnings];
  const dropInvalid = (checks: Checks, applies: (value: GivenValue) => boolean) => {
    for (const [name, check] of Object.entries(checks)) {
      const value = given.get(name);
      try {
        if (value !== undefined && applies(value)) check?.(value, given);
      } catch (error) {
        if (!(error instanceof CliError)) throw error;
        given.delete(name);
        warnings.push(`${error.message} The default is used`);
      }
    }
  };
  dropInvalid(FORMERLY_IGNORED, () => true);
  dropInvalid(FORMERLY_UNKNOWN, isVariable);
  dropInvalid(IGNORED_BY_FIRST_RELEASE, () => hasMember(systemHost, dataDirOf(given)));
  for (const name of OFF_WHEN_EMPTY) if (given.get(name)?.text === '') given.delete(name);
  return { given, warnings: [...new Set(warnings)] };
}

function hasOldName({ source }: GivenValue): boolean {
  return /^(--|ETCD_|KONTIKI_)?experimental/i.test(source);
}
