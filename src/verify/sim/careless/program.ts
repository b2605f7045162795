// The releases of a careless application. Each is the journal with undeclared changes.

import { KontikiError } from '../../../core/base/errors.ts';
import { isDurable } from '../../../library/node/interfaces/durable-state-machine.ts';
import type { ApplyContext } from '../../../library/node/interfaces/state-machine.ts';
import type { Prng } from '../time/prng.ts';
import type { JournalCommand } from '../workloads/journal.ts';
import { withScanner } from '../workloads/journal-scanner.ts';
import type { AnyJournal } from '../workloads/task.ts';

export interface Release {
  /** These change the state, a result and a refusal's text. */
  readonly fee: number;
  readonly answer: number;
  readonly wording: number;
  /** The effect of the command `rare`. */
  readonly bug?: 'random' | 'throws' | 'cannotApply' | undefined;
}

/** The types of the application's commands. `place` returns the state, so that a difference in it shows in a result too. */
export const COMMAND_TYPES = ['quiet', 'answer', 'refuse', 'rare', 'place'] as const;

/**
 * Makes a journal behave as one release of the application, with its bug if it has one.
 * @param parents Gets the hash of each state, with that of the state before.
 */
export function asRelease(
  journal: AnyJournal,
  release: Release,
  chance: Prng,
  parents: Map<number, number>,
): AnyJournal {
  const append = journal.apply.bind(journal);
  const apply = (command: JournalCommand, context: ApplyContext): unknown => {
    const bug = command.type === 'rare' ? release.bug : undefined;
    if (command.type === 'refuse') throw new Error(`refusal ${release.wording}`);
    if (bug === 'throws') throw new TypeError('a bug');
    if (bug === 'cannotApply' && isDurable(journal))
      throw new KontikiError('VERSION_AHEAD', 'unknown', 'a column is missing.');
    const { hash } = journal.place;
    const operation = command.operation + release.fee + (bug === 'random' ? chance.below(3) : 0);
    const place = append({ ...command, operation }, context);
    parents.set(place.hash, hash);
    if (bug === 'cannotApply') return Promise.resolve();
    if (command.type === 'place') return place;
    return command.type === 'answer' ? release.answer : null;
  };
  return Object.assign(withScanner(journal), { apply });
}
