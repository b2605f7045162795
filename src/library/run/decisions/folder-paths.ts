// Rule `same-path`: compares the members' paths of --dir. An application that stores that path would write outside its folder on a
// node with another one.

import type { NodeId } from '../../../core/engine/raft/types.ts';
import type { Place, Roster } from './roster.ts';

/** The cluster format from which the roster has the launchers' places. */
export const PLACES_FORMAT = 14;
/** The machine of all members whose addresses are on loopback. */
export const LOOPBACK_MACHINE = '';

/** The members that have another path than some member on another machine. */
export function misplacedMembers({ launchers }: Roster, members: readonly NodeId[]): NodeId[] {
  const places = members.flatMap(id => launchers[id]?.place ?? []);
  return members.filter(id => {
    const own = launchers[id]?.place;
    return own && places.some(({ machine, path }) => machine !== own.machine && path !== own.path);
  });
}

/**
 * The paths that no replicated file may contain, because members on one machine differ in them.
 * @param own That of the caller, which the roster lacks in an earlier cluster format.
 */
export function privatePaths(
  { launchers }: Roster,
  members: readonly NodeId[],
  own: Place,
): string[] {
  const known = members.flatMap(id => launchers[id]?.place ?? []);
  const differing = known.filter(one =>
    known.some(({ machine, path }) => machine === one.machine && path !== one.path),
  );
  // Two launchers on loopback share a machine, and so can't have the same path.
  const hasUnknownNeighbour =
    own.machine === LOOPBACK_MACHINE && members.length > 1 && known.length < members.length;
  const places = hasUnknownNeighbour ? [own, ...differing] : differing;
  return [...new Set(places.flatMap(({ path, alias }) => (alias ? [path, alias] : [path])))];
}
