// The explanation for a leader without the state, which the log, the status and the console all give.

import { type Explanation, explain } from '../../../core/base/advice/advice.ts';

/**
 * The explanation for a leader that has lost its state. Such a leader hands over to any voter that has the state, so it
 * stays the leader only if there is none.
 */
export const LEADER_LACKS_STATE: Explanation = explain(
  'the leader has lost its state, and no running voter can send it',
  [
    { action: 'startMemberWithState' },
    { when: 'noStateLeft', action: 'rebuildFromLogs' },
    { when: 'nothingLeft', action: 'restoreBackup' },
  ],
);
