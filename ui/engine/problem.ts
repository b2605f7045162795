// What may be wrong with what a person brings: a link, a log, a pattern. The page has the words for it.

export type ProblemName =
  | 'noLesson'
  | 'badLink'
  | 'noRule'
  | 'fromFolder'
  | 'notLoaded'
  | 'tooLarge'
  | 'emptyLog'
  | 'manyServers'
  | 'badPattern'
  | 'badTrace'
  | 'otherTrace';

/** Crosses from the worker as its message, `name: detail`. */
export class Problem extends Error {
  constructor(name: ProblemName, detail = '') {
    super(detail === '' ? name : `${name}: ${detail}`);
  }
}
