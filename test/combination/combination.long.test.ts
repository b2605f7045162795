// Every membership operation under every kind of peer security and client authentication, with real processes.
// CI runs each pair of the three; KONTIKI_COMBINATIONS=all (`npm run proof -- combinations`) runs each triple.

import { describe, test } from 'vitest';
import { hasOpenssl } from '../support/certificates.ts';
import { buildReleased, hasHistory } from '../support/released.ts';
import { SecuredCluster } from './cluster.ts';
import { Observers } from './observers.ts';
import { bootstrap, OPERATIONS, upgrade } from './operations.ts';
import { CLIENT_AUTH, type ClientAuth, PEER_SECURITY, type PeerSecurity } from './security.ts';

interface Combination {
  readonly peer: PeerSecurity;
  readonly auth: ClientAuth;
}

const ALL = PEER_SECURITY.flatMap(peer => CLIENT_AUTH.map(auth => ({ peer, auth })));
/** These pair every operation with each peer security and each authentication; the rest only bootstrap. */
const isComplete = ({ peer, auth }: Combination): boolean =>
  process.env['KONTIKI_COMBINATIONS'] === 'all' ||
  (PEER_SECURITY.indexOf(peer) + 1) % CLIENT_AUTH.length === CLIENT_AUTH.indexOf(auth);

async function observe(
  { peer, auth }: Combination,
  operations: typeof OPERATIONS,
  program?: string,
): Promise<void> {
  const cluster = await SecuredCluster.create(peer, auth);
  await using observers = new Observers(cluster);
  // Disposed first, which ends the calls that the observers wait for.
  await using _cluster = cluster;
  try {
    await bootstrap(cluster, observers, program);
    await observers.verify('bootstrap');
    for (const [name, operation] of Object.entries(operations)) {
      await observers.mark(`before ${name}`);
      await operation(cluster);
      await observers.verify(name);
    }
  } catch (error) {
    console.error(cluster.logs());
    throw error;
  }
}

describe.runIf(hasOpenssl())('no stale or open answers', { timeout: 300_000 }, () => {
  const complete = ALL.filter(isComplete);

  test.for(complete)('through all operations: peers $peer, clients $auth', combination =>
    observe(combination, OPERATIONS),
  );

  test.runIf(hasHistory()).for(complete)(
    'through an upgrade: peers $peer, clients $auth',
    async combination =>
      observe(combination, { upgrade }, await buildReleased('02e9781', 'cli/main')),
  );

  test.for(ALL.filter(one => !isComplete(one)))(
    'through a bootstrap: peers $peer, clients $auth',
    combination => observe(combination, {}),
  );
});
