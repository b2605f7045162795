// Chooses a schedule's definition while nodes run different releases. The definition that appeared last is in effect for
// as long as a worker has it. A node that restarts with a known definition changes nothing, so the choice is stable.

import type { NodeId } from '../../../core/engine/raft/types.ts';
import type { RegisterCommand } from './commands.ts';
import { type Definition, isSameDefinition, type Schedule, type Version } from './state.ts';

/** The version that a node has registered, if any. */
export function versionAt(
  schedule: Readonly<Schedule> | undefined,
  node: NodeId,
): Readonly<Version> | undefined {
  return schedule?.versions?.find(({ nodes }) => nodes.includes(node));
}

export function addToVersion(schedule: Schedule, command: RegisterCommand): void {
  const { node, definition, since } = command;
  const own = versionAt(schedule, node);
  if (own !== undefined && isSameDefinition(own.definition, definition)) return;
  removeFromVersions(schedule, [node]);
  const versions = schedule.versions ?? [];
  const known = versions.find(version => isSameDefinition(version.definition, definition));
  if (known === undefined) versions.push({ definition, since, nodes: [node] });
  else Object.assign(known, { since: Math.min(known.since, since), nodes: [...known.nodes, node] });
  schedule.versions = versions.sort((a, b) => a.since - b.since);
}

/** Returns whether any of the nodes had registered the schedule. */
export function removeFromVersions(schedule: Schedule, gone: readonly NodeId[]): boolean {
  if (!gone.some(node => versionAt(schedule, node) !== undefined)) return false;
  for (const version of schedule.versions!)
    version.nodes = version.nodes.filter(node => !gone.includes(node));
  schedule.versions = schedule.versions!.filter(({ nodes }) => nodes.length > 0);
  return true;
}

/** Puts the newest version into effect. Without any, the schedule keeps its definition. */
export function followVersions(schedule: Schedule): void {
  const newest = schedule.versions?.at(-1);
  if (newest !== undefined) redefine(schedule, newest.definition);
}

export function redefine(schedule: Schedule, definition: Definition): void {
  if (isSameDefinition(schedule.definition, definition)) return;
  const { cron, timeZone } = schedule.definition;
  // A changed schedule starts from now: its past due times are not run.
  if (cron !== definition.cron || timeZone !== definition.timeZone) schedule.until = null;
  schedule.definition = definition;
}
