// A mistake in the command line or in the form of a student's file. lab/words has the sentence for each kind.

import type { Details } from '../cluster/failure.ts';

export type InputErrorKind =
  | 'unknownOption'
  | 'badNumber'
  | 'badLanguage'
  | 'unknownPart'
  | 'twoFiles'
  | 'raftNeedsFile'
  | 'noServiceExport'
  | 'noServiceMethod'
  | 'noFile'
  | 'notCompiled'
  | 'forbiddenImport'
  | 'noExport'
  | 'noMethod';

export class InputError extends Error {
  readonly kind: InputErrorKind;
  readonly details: Details;

  constructor(kind: InputErrorKind, details: Details = {}) {
    super(`${kind} ${JSON.stringify(details)}`);
    this.kind = kind;
    this.details = details;
  }
}
