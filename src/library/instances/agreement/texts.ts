// The messages about instances whose states differ.

import type { Loss } from './table.ts';

export function differsText(what: string): string {
  return `this replica differs from the others in ${what}, and takes their state. That is expected while a changed command is being deployed. Otherwise a command is not deterministic, or code has changed what read() returned.`;
}

export function lossText(losses: readonly Loss[]): string {
  const what = [...new Set(losses.map(loss => loss.what))].join(' and ');
  const saved = losses.filter(({ isSaved }) => isSaved).length;
  const some =
    saved === 0
      ? 'No copy of the other state was saved'
      : 'Only some of the other states are set aside in the store';
  const copies = saved === losses.length ? 'The other states are set aside in the store' : some;
  return `Replicas that differed in ${what} have answered callers, last before index ${losses.at(-1)!.round}, and only one state has continued. ${copies}.`;
}

export const ASIDE_FAILING =
  'This replica serves no calls until it can set its state aside in the store. Restart it to give that state up.';
export const FETCHING =
  'This replica serves no calls until it has the state of the others. If that does not end, restart it.';
