// The session of an instance outlives its cluster, and the next one may have members of an older release. So the
// version of a command is checked at each attempt.

import type { Clock } from '../../base/clock.ts';
import type { KontikiError } from '../../base/errors.ts';
import { refusalError } from '../../replica/driver/errors.ts';
import type { Announcer } from '../consistency/announcer.ts';
import { contentOf, type Written } from '../machine/envelope.ts';
import type { SessionTarget } from './session-client.ts';

export function versionGate(target: SessionTarget, herald: Announcer, clock: Clock): SessionTarget {
  return {
    openSession: sink => target.openSession(sink),
    closeSession: (session, sink) => target.closeSession(session, sink),
    proposeInSession(session, sequence, data, sink) {
      const error = refusalOf(herald, (contentOf(data) as Written).version);
      if (error === null) return target.proposeInSession(session, sequence, data, sink);
      // Each failure starts the next waiting command, and thousands of them would overflow the stack.
      clock.endOfTurn(() => sink.failed(error));
    },
  };
}

/** A session tries again after NO_LEADER. */
function refusalOf(herald: Announcer, version: number): KontikiError | null {
  try {
    herald.checkVersion(version);
    return null;
  } catch (error) {
    return herald.lacksVersions ? refusalError('noLeader') : (error as KontikiError);
  }
}
