// A StatefulSet by default starts a pod only when the one before it is ready, but a member is ready only with its peers.

import type { Clock } from '../../../core/base/clock.ts';
import { Readiness } from '../../node/open/system-readiness.ts';
import type { Variables } from './options.ts';

const WAIT_MS = 30_000;
const ADVICE =
  "this pod has not joined its cluster for 30 s. If the other pods do not exist, the StatefulSet needs `podManagementPolicy: Parallel`: with the default, OrderedReady, they wait until this one is ready. That field can't be changed, so run `kubectl delete statefulset NAME --cascade=orphan`, which keeps the pods and volumes, and apply the corrected file.";

/** Warns once if a member on Kubernetes has neither become ready in time nor reached a peer. */
export async function warnOfPodOrder(
  node: ConstructorParameters<typeof Readiness>[0] & { metrics(): { peersConnected: number } },
  variables: Variables,
  clock: Clock,
  warn: (text: string) => void,
): Promise<void> {
  if (!variables['KUBERNETES_SERVICE_HOST']) return;
  const isRunning = await new Readiness(node, WAIT_MS, clock).whenReady;
  if (isRunning && !node.health().isReady && node.metrics().peersConnected === 0) warn(ADVICE);
}
