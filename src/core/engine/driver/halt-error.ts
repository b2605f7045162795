// The operator's error messages for the reasons why a replica halts (raft/extensions/evidence.ts).

import { adviceText } from '../../base/advice/advice.ts';
import { LOST_WRITES_ADVICE } from '../../base/advice/stored-data.ts';
import type { Wording } from '../../base/advice/wording.ts';
import { KontikiError } from '../../base/errors.ts';
import type { Halt } from '../raft/io.ts';
import { divergedFromLeader } from './diverged.ts';

/**
 * The error that stops a node whose core has halted. The outcome is 'unknown': any pending call may take effect, because the
 * others continue without this node.
 */
export function haltError(halt: Halt, words?: Wording): KontikiError {
  if (halt.kind === 'diverged') return divergedFromLeader(halt, words);
  if (halt.kind === 'twoLeaders')
    return new KontikiError('TWO_LEADERS', 'unknown', twoLeaders(halt));
  const cause =
    'Its disk or controller confirms writes that it does not keep, or an old copy of its data ' +
    'directory was put back.';
  const next = `It has stopped permanently, because its vote could overwrite committed entries. ${adviceText(LOST_WRITES_ADVICE)}.`;
  return new KontikiError('STORAGE_LOST', 'unknown', `${whatIsLost(halt)}. ${cause} ${next}`);
}

function whatIsLost(halt: Extract<Halt, { kind: 'lostTerm' | 'lostEntries' }>): string {
  const { leader, term, acknowledged } = halt;
  const promise = `it acknowledged entries up to ${acknowledged} to leader ${leader} in term ${term}`;
  if (halt.kind === 'lostTerm') {
    return `this node has lost data: ${promise}, and came back in term ${halt.ownTerm}`;
  }
  const { last } = halt;
  const end = `its log ends at ${last.index} (of term ${last.term})`;
  if (last.index < acknowledged) return `this node has lost data: ${promise}, and ${end}`;
  return `this node has lost data: ${promise}, but now has different entries there; ${end}`;
}

function twoLeaders({ leader, other, term }: Extract<Halt, { kind: 'twoLeaders' }>): string {
  return (
    `nodes ${other} and ${leader} both lead term ${term}: a member has voted twice, so its disk ` +
    'has lost a vote, or an old copy of its data directory was put back. This node has stopped ' +
    'before accepting entries from both; its own data is not at fault.'
  );
}
