// --auto-members: the checks of its settings, and the list that it declares (members/auto-members.ts).

import { DECLARED_MAX } from '../../../core/members/declarations.ts';
import {
  ConfigError,
  initialCluster,
  listedUrls,
  peerAddress,
  type ServerConfig,
} from '../config/config.ts';

/**
 * Throws a ConfigError if the settings don't suit --auto-members. Unlike other members with data, this one depends on its
 * --initial-cluster at every start.
 */
export function checkAutoMembers(config: ServerConfig): void {
  if (!config.autoMembers) return;
  checkNewcomersAreAuthenticated(config);
  if (config.initialCluster === '')
    throw new ConfigError('--auto-members needs --initial-cluster, which declares the members');
  if (listedUrls(config.initialCluster, config.name).length === 0) {
    throw new ConfigError(
      `--auto-members: --initial-cluster does not declare this member, ${config.name}. To resize the cluster, give every ` +
        'member the new list (helm upgrade does that, kubectl scale does not)',
    );
  }
  const { members, self } = initialCluster(config);
  if (members.length > DECLARED_MAX)
    throw new ConfigError(
      `--auto-members: --initial-cluster may have at most ${DECLARED_MAX} members`,
    );
  if (self.peerUrls[0] !== config.initialAdvertisePeerUrls[0]) {
    throw new ConfigError(
      '--auto-members: --initial-cluster and --initial-advertise-peer-urls must begin with the same URL for this member',
    );
  }
  if (new Set(declaredAddresses(config)).size !== members.length)
    throw new ConfigError(
      '--auto-members: two members in --initial-cluster have the same host and port',
    );
}

/** A newcomer receives all data, and no operator confirms it. */
function checkNewcomersAreAuthenticated(config: ServerConfig): void {
  if (config.peerAutoTls !== null) {
    throw new ConfigError(
      "--auto-members can't be combined with --peer-auto-tls, which has no way to authenticate a newcomer. " +
        'Use --peer-secret-file or --peer-cert-file',
    );
  }
}

/** The peer addresses in --initial-cluster; undefined without --auto-members. */
export function declaredAddresses(config: ServerConfig): string[] | undefined {
  if (!config.autoMembers) return undefined;
  return initialCluster(config).members.map(({ peerUrls }) => peerAddress(peerUrls[0]!));
}
