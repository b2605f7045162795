// The log lines, alarms and events for a bootstrap, a restart, and the core's alarms.

import { unreachable } from '../../../core/engine/raft/assert.ts';
import type { BootstrapPlan, Effect, RestartReason } from '../core/io.ts';
import type { InstanceParts } from './parts.ts';
import {
  alarmText,
  leftOutText,
  outdatedText,
  RESTART_REASONS,
  STATE_LOST,
  STATE_PARTIAL,
  STORED_RESTART_REASONS,
} from './texts.ts';

export function announceBootstrap(
  { log, alarm, machine }: InstanceParts,
  plan: BootstrapPlan,
  lacksState: boolean,
): void {
  const voters = [...plan.voters.values()].map(({ address }) => address);
  const isPartial = lacksState && machine.applied.index !== 0;
  if (plan.source === 'lost') alarm(STATE_LOST);
  else if (plan.source === 'memory' && isPartial) alarm(STATE_PARTIAL);
  log('info', `bootstrapping a cluster with these voters: ${voters.join(', ')}`);
}

export function announceRestart(
  { events, log, alarm }: InstanceParts,
  reason: RestartReason,
  isStored: boolean,
): void {
  const why = (isStored && STORED_RESTART_REASONS[reason]) || RESTART_REASONS[reason];
  events.displaced?.(`was lost because ${why}`, isStored);
  const locks = isStored ? 'keeps those of its locks that have not expired,' : 'gives up its locks';
  const text = `${why}. This instance ${locks} and joins a cluster again.`;
  if (reason === 'refused' || reason === 'stopped') log('info', text);
  else if (isStored) log('warn', text);
  else alarm(text);
}

export function raiseAlarm(
  parts: InstanceParts,
  effect: Extract<Effect, { readonly kind: 'alarm' | 'leftOut' | 'outdated' }>,
): void {
  switch (effect.kind) {
    case 'alarm':
      parts.surroundings.onSplitBrain?.();
      return parts.alarm(alarmText(effect.rival, effect.yields));
    case 'leftOut':
      return parts.alarm(leftOutText(effect.addresses));
    case 'outdated':
      return parts.alarm(outdatedText(effect.address, effect.formats));
    default:
      return unreachable(effect);
  }
}
