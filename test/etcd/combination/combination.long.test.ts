// Every membership operation under every kind of peer security and client authentication, with real processes.
// CI runs a sample; KONTIKI_COMBINATIONS=all (`npm run proof -- combinations`) runs all of them.

import { describe, test } from 'vitest';
import { hasOpenssl } from '../../support/certificates.ts';
import { buildReleased, hasHistory, LAST_RELEASE } from '../../support/released.ts';
import { SecuredCluster } from './cluster.ts';
import { Observers } from './observers.ts';
import { bootstrap, OPERATIONS, upgrade } from './operations.ts';
import { CLIENT_AUTH, type ClientAuth, PEER_SECURITY, type PeerSecurity } from './security.ts';

interface Combination {
  readonly peer: PeerSecurity;
  readonly auth: ClientAuth;
}

const ALL = PEER_SECURITY.flatMap(peer => CLIENT_AUTH.map(auth => ({ peer, auth })));
/** Together these have each peer security and each authentication. */
const IN_CI: Readonly<Record<'operations' | 'upgrade' | 'bootstrap', readonly Combination[]>> = {
  operations: [{ peer: 'auto-TLS', auth: 'certificate name' }],
  upgrade: [{ peer: 'intermediate CA', auth: 'JWT' }],
  bootstrap: [
    { peer: 'none', auth: 'off' },
    { peer: 'secret', auth: 'tokens' },
    { peer: 'certificates', auth: 'JWT' },
  ],
};
const CHOSEN =
  process.env['KONTIKI_COMBINATIONS'] === 'all'
    ? { operations: ALL, upgrade: ALL, bootstrap: [] }
    : IN_CI;

async function observe(
  { peer, auth }: Combination,
  operations: typeof OPERATIONS,
  program?: string,
): Promise<void> {
  const cluster = await SecuredCluster.create(peer, auth);
  await using observers = new Observers(cluster);
  // Disposed first, which ends the calls that the observers wait for.
  await using processes = cluster.processes;
  await processes.explain(async () => {
    await bootstrap(cluster, observers, program);
    await observers.verify('bootstrap');
    for (const [name, operation] of Object.entries(operations)) {
      await observers.mark(`before ${name}`);
      await operation(cluster);
      await observers.verify(name);
    }
  });
}

describe.runIf(hasOpenssl())('no stale or open answers', { timeout: 300_000 }, () => {
  test.for(CHOSEN.operations)('through all operations: peers $peer, clients $auth', combination =>
    observe(combination, OPERATIONS),
  );

  test.runIf(hasHistory()).for(CHOSEN.upgrade)(
    'through an upgrade: peers $peer, clients $auth',
    async combination =>
      observe(combination, { upgrade }, await buildReleased(LAST_RELEASE, 'cli/main')),
  );

  test.for(CHOSEN.bootstrap)('through a bootstrap: peers $peer, clients $auth', combination =>
    observe(combination, {}),
  );
});
