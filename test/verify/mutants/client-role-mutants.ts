// Bugs in the client role of instances, each with the test that notices it.

import type { DirectedMutant } from './directed-mutants.ts';
import { bug } from './instance-mutants.ts';

const SEEDS = ['test/library/instances/client-seeds.proof.test.ts', 'clients keep'] as const;
const DIRECTED = 'test/library/instances/clients.long.test.ts';
const DIR = 'library/instances/clients';

export const CLIENT_ROLE_MUTANTS: readonly DirectedMutant[] = [
  bug(
    'client-reads-without-quorum',
    'a deposed leader answers a client from its old map',
    [
      `${DIR}/client-server`,
      'perform(this.#caller,',
      'if (query && lease?.mayAcknowledge !== false) sink.applied(null, 0, 0); else perform(this.#caller,',
    ],
    SEEDS,
  ),
  bug(
    'client-bypasses-the-gate',
    'a replaced cluster answers a client',
    [`${DIR}/client-server`, 'lease?.gate.before(() => driver) ?? ', ''],
    SEEDS,
  ),
  bug(
    'client-skips-the-lock-wait',
    'a client gets a lock that the replaced cluster has granted',
    [`${DIR}/lock-permit`, 'waitMs() > 0', 'false'],
    [DIRECTED, 'its TTL is recorded'],
  ),
  bug(
    'client-ttl-unrecorded',
    "a successor does not wait for a client's long lock",
    [`${DIR}/lock-permit`, 'ttlMs <= this.#ttlMsMax', 'true'],
    [DIRECTED, 'its TTL is recorded'],
  ),
  bug(
    'client-stays-with-lost-cluster',
    'a client never uses the next cluster',
    [
      `${DIR}/connection`,
      'cluster !== this.#links.cluster',
      'cluster !== 0 && this.#links.cluster === 0',
    ],
    SEEDS,
  ),
  bug(
    'client-runs-jobs',
    "a script takes the service's runs",
    ['library/instances/open/open-client', 'runJobs: false', 'runJobs: true'],
    SEEDS,
  ),
  bug(
    'client-keeps-replaced-locks',
    'a client relies on a lock that the next cluster does not know',
    [`${DIR}/connection`, 'if (!wasServed) return;', 'return;'],
    [DIRECTED, 'when the cluster is replaced'],
  ),
  bug(
    'dead-clients-are-kept',
    'scripts that have exited use up the limit',
    [`${DIR}/client-links`, "!hears && state !== 'connected'", 'false'],
    [DIRECTED, 'beyond the limit'],
  ),
];
