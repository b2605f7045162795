// Decides whether a node without the option `thread` gets a thread (docs/adr/0021).

import { runInNewContext } from 'node:vm';
import { hasPermissionModel } from '../../core/base/system-permissions.ts';
import { followsRecipe } from '../../core/replica/recipes.ts';
import { describeMachine } from '../node/interfaces/description.ts';
import type { AnyStateMachine } from '../node/interfaces/state-machine.ts';
import type { OpenOptions } from '../node/open/open-node.ts';

/** The properties that Jest, Vitest, Sinon and node:test give to their fakes. */
const FAKE_MARKS = ['clock', 'isFake', 'isMock', '_isMockFunction'];
/** A date that is further from the real one is a fake. */
const FAKE_OFFSET_MS = 10_000;

/** True for a SQLite node whose peers would wait for its event loop, if a thread changes nothing else for the program. */
export function hasThreadByDefault(options: OpenOptions<AnyStateMachine>): boolean {
  const { machine, storage, transport, peers, join = false } = options;
  const isSqlite = describeMachine(machine).sqlUsage !== null;
  const hasPeers = join || Object.keys(peers).length > 1;
  const canMove = followsRecipe(storage) && followsRecipe(transport);
  return isSqlite && hasPeers && canMove && isUnrestrictedNode() && !hasFakeTime();
}

/** Under the permission model, a thread would run outside the model. */
function isUnrestrictedNode(): boolean {
  return !hasPermissionModel() && !('bun' in process.versions || 'deno' in process.versions);
}

/** A thread would not follow a test's fake date or timers. A mere wrapper of `Date`, as in Next.js, is no fake. */
function hasFakeTime(): boolean {
  const isMarked = [Date, Date.now, setTimeout].some(one => FAKE_MARKS.some(mark => mark in one));
  const realNow: () => number = runInNewContext('Date.now');
  return isMarked || Math.abs(Date.now() - realNow()) > FAKE_OFFSET_MS;
}
