// The messages about instances whose states differ.

import type { LogIndex } from '../../../core/engine/raft/types.ts';
import type { Loss } from './table.ts';

export function differsText(what: string): string {
  return `this replica differs from the others in ${what}, and takes their state. That is expected while a changed command is being deployed. Otherwise a command is not deterministic, or code has changed what read() returned.`;
}

export function ownLossText({ round, what, isSaved }: Loss): string {
  const copy = isSaved
    ? 'Its own state is set aside in the store'
    : 'It has no way to save its own state';
  return `this replica differed in ${what} at index ${round}, and gives up a state from which callers may have got answers. ${copy}.`;
}

export function lossText(losses: readonly Loss[]): string {
  const ofRounds = losses.filter(({ isOfReplay }) => !isOfReplay);
  const ofReplay = losses.findLast(({ isOfReplay }) => isOfReplay);
  return [
    ...(ofReplay ? [replayLossText(ofReplay.round, ofReplay.isSaved)] : []),
    ...(ofRounds.length > 0 ? [roundLossText(ofRounds)] : []),
  ].join(' ');
}

/**
 * The text stays vague about copies, because the table shows neither a save in progress, nor how many states a round
 * has replaced.
 */
function roundLossText(losses: readonly Loss[]): string {
  const what = [...new Set(losses.map(loss => loss.what))].join(' and ');
  const copies = losses.some(({ isSaved }) => isSaved)
    ? 'At least one other state was set aside in the store'
    : 'No replica has reported saving another state so far';
  return `Replicas that differed in ${what} have answered callers, last before index ${losses.at(-1)!.round}, and only one state has continued. ${copies}.`;
}

export function replayLossText(firstIndex: LogIndex, isSaved: boolean): string {
  const copy = isSaved
    ? 'The checkpoint and its journal are set aside in the store, for the previous release to replay'
    : 'The checkpoint and its journal could not be set aside in the store';
  return `After a crash, commands before index ${firstIndex} have other results than the journal records: a command has changed, or is not deterministic. ${copy}.`;
}

export const ASIDE_FAILING =
  'This replica serves no calls until it can set its state aside in the store. Restart it to give that state up.';
export const FETCHING =
  'This replica serves no calls until it has the state of the others. If that does not end, restart it.';
