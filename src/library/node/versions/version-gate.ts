// Checks a session command's version at each attempt. An instance's session outlives its cluster, and the next cluster
// may have members that run an older state machine.

import type { Clock } from '../../../core/base/clock.ts';
import type { KontikiError } from '../../../core/base/errors.ts';
import { refusalError } from '../../../core/engine/driver/errors.ts';
import type { SessionTarget } from '../calls/session-client.ts';
import { contentOf, type UserCommand } from '../formats/envelope.ts';
import type { VersionAnnouncer } from './version-announcer.ts';

export function versionGate(
  target: SessionTarget,
  announcer: VersionAnnouncer,
  clock: Clock,
): SessionTarget {
  return {
    openSession: sink => target.openSession(sink),
    closeSession: (session, sink) => target.closeSession(session, sink),
    proposeInSession(session, sequence, data, sink) {
      const error = refusalOf(announcer, (contentOf(data) as UserCommand).version);
      if (error === null) return target.proposeInSession(session, sequence, data, sink);
      // Fail asynchronously: each failure starts the next waiting command, so thousands would overflow the stack.
      clock.endOfTurn(() => sink.failed(error));
    },
  };
}

/** The error for an unsupported version. Between clusters it is NO_LEADER, which makes the session retry. */
function refusalOf(announcer: VersionAnnouncer, version: number): KontikiError | null {
  try {
    announcer.checkVersion(version);
    return null;
  } catch (error) {
    return announcer.lacksVersions ? refusalError('noLeader') : (error as KontikiError);
  }
}
