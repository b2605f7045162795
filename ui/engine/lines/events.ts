// What a line says in words that its server has done: taken a role, or given its vote.

import { before, type Part, partOf, ROLE, SERVER_WORD } from './parts.ts';

const form = (text: string): RegExp => new RegExp(text, 'di');
const CHANGES = String.raw`\b(?:convert|chang|switch|transit|revert|turn|promot|back)\w*(?: (?:state|role))? (?:in)?to`;
const IS = String.raw`\b(?:bec[oa]m\w+|elected(?: as)?|is now|now|I am|I'm)`;

/** With the role that is meant, where the words do not name it. */
const ROLES: readonly (readonly [RegExp, string?])[] = [
  [form(String.raw`${ROLE}(?:\(\w+\))? ?(?:-+>|=>|→|to) ?(${ROLE})\b(?! S?\d)`)],
  [form(String.raw`(?:${CHANGES}|${IS}|成为|变为|变成) ?(?:an? |the )?(?:new )?(${ROLE})\b`)],
  [/\b((?:won|wins?) (?:the )?election)\b/di, 'leader'],
  [/\b(step(?:s|ped|ping)? down)\b/di, 'follower'],
  [/\b((?:start|begin|attempt)\w* (?:an? )?(?:new )?election)\b(?! time)/di, 'candidate'],
];
const VOTE = form(
  String.raw`(?:\b(?:(?:grant|g[ia]v)\w* (?:its |my |a )?vote|vote granted|vot(?:e[sd]?|ing)) (?:to|for) |投票给 ?)[[{]?(?:(?:${SERVER_WORD}|candidate)[ [-])?([A-Za-z]*\d+)\b(?!:? false)`,
);
const DENIED =
  /(?:n't|\b(?:not|no|never|cannot|fail\w*|tr(?:y|ies|ying)|wants?|if|before|already|ask\w*|request\w*|den[yi]\w*|reject\w*|refus\w*)\b|[不拒未])[^,;:]*$/i;
/** As in "learns that S2 became leader". */
const OF_ANOTHER = form(
  String.raw`(?:\bS|\b${SERVER_WORD} |that |\bsees |\[)\d+\]? (?:has |is |was )?$`,
);
const RECEIVED = /\b(?:got|gets?|receiv\w+|send\w*)\b[^,;:]*$/i;
const HOPED = /\b(?:to|can|could|may|might|should|would|until) $/i;

/** `text` is a line without its server. */
export function eventsIn(text: string): Part[] {
  return [roleIn(text), voteIn(text)].flatMap(part => (part ? [{ ...part, isEvent: true }] : []));
}

function roleIn(text: string): Part | null {
  for (const [words, value] of ROLES) {
    const match = words.exec(text);
    if (match !== null && isOwn(match) && !HOPED.test(before(match)))
      return { ...partOf('role', match), ...(value && { value }) };
  }
  return null;
}

function voteIn(text: string): Part | null {
  const match = VOTE.exec(text);
  if (match === null || !isOwn(match) || RECEIVED.test(before(match))) return null;
  return /^t(erm)?\d/i.test(match[1]!) ? null : partOf('vote', match);
}

function isOwn(match: RegExpExecArray): boolean {
  return !DENIED.test(before(match)) && !OF_ANOTHER.test(before(match));
}
