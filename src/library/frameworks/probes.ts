// The paths of a service's readiness and liveness probes.

import { checkNames, wrongValue } from '../../core/base/check-options.ts';

export interface ProbeRoutes {
  /** The path that answers 200 while the node is ready, else 503. Default '/ready'; false adds no route. */
  readonly ready?: string | false;
  /** The path that answers 200 while `health().isLive`, else 503. Default '/live'; false adds no route. */
  readonly live?: string | false;
}

export function probePathsOf(probes: ProbeRoutes): Required<ProbeRoutes> {
  checkNames(probes, ['ready', 'live']);
  const { ready = '/ready', live = '/live' } = probes;
  for (const [name, path] of Object.entries({ ready, live })) {
    if (path !== false && !(typeof path === 'string' && path.startsWith('/')))
      throw wrongValue(`probes.${name}`, path, "a path that begins with '/', or false");
  }
  return { ready, live };
}
