// Decides whether a part of a line is about the server that printed it. A part that may be about another server is
// `unclear`: it accuses nobody, and keeps the log from being called sound.

import { leadsItself } from './leading.ts';
import { type Part, ROLE, SERVER_WORD, serverKey } from './parts.ts';
import { roleOf } from './roles.ts';

const form = (text: string, flags = 'i'): RegExp => new RegExp(text, flags);

/** A server with a word, a letter or a bracket before its number. */
const NAME = String.raw`(?:\b(?:${SERVER_WORD}|${ROLE})[ #[(]{0,2}S?|\b[SN]|\[)(\d+)\b[\])}]?`;
/** A server that is no object, as in "from S1", may be the subject of what follows. */
const SUBJECT = form(
  String.raw`(?<!(?:\b(?:from|to|for|by|with)|->|<-|[=给向])[ [{(]{0,2}(?:[a-z]+ )?)${NAME}`,
  'gi',
);
/** Directly behind a subject: "peer 0 state=Leader", "S0 has log [1]". */
const ITS_STATE = /^(?:'s| has| is(?: in)?)?[ :]+(?:state|role|term|log|commit|voted?_?for|T\d)/i;
/** Directly before an event: "sees 0 step down", "…, who voted for 2". */
const ANOTHER_ACTS =
  /(?:(?:^\s*|[,;] |\b(?:sees?|saw|knows?|learn\w+|hears?) )\d+|\b(?:who|which|sender|some\w+)) (?:has |is |was )?$/i;
/** The words between an event's subject and its value. */
const EVENT_WORDS = /\b(?:bec[oa]m|convert|chang|switch|vot|grant|g[ia]v)\D*$/i;
/** Longer lines are commands, and no sentences. */
const SEARCHED_MAX = 400;

/** Blanks the server's own name where a line repeats it as its subject: "[1] server 1 became leader". */
export function withoutOwnName(text: string, own: Part | undefined): string {
  return text.replace(SUBJECT, (name: string, id: string) =>
    id === idOf(own) && !/^[lcf]/i.test(name) ? ' '.repeat(name.length) : name,
  );
}

function idOf(server: Part | undefined): string | undefined {
  return server && serverKey(server.value);
}

/** `text` is the line without its server, whose name is `own`. */
export function withSubjects(parts: readonly Part[], text: string, own: Part | undefined): Part[] {
  const start = own?.to ?? 0;
  const rest = text.slice(start, start + SEARCHED_MAX);
  const others = [...rest.matchAll(SUBJECT)].filter(m => m[1] !== idOf(own));
  const described = others.find(m => ITS_STATE.test(rest.slice(m.index + m[0].length)));
  return parts.map(part => {
    const at = part.from - start;
    const before = rest.slice(0, Math.max(0, at));
    const isUnclear =
      (described !== undefined && at > described.index) ||
      (part.isEvent === true && ANOTHER_ACTS.test(before.replace(EVENT_WORDS, '')));
    if (isUnclear) return { ...part, field: 'unclear' };
    return isLeader(part) && !isOwnLead(part, text, own) ? { ...part, field: 'claim' } : part;
  });
}

export function isLeader({ field, value }: Part): boolean {
  return field === 'role' && roleOf(value) === 'leader';
}

/** The labels before the server's name do not count. A message that stands there does. */
function isOwnLead(part: Part, text: string, own: Part | undefined): boolean {
  const start = own !== undefined && own.to <= part.from ? own.to : 0;
  const before = text.slice(Math.max(start, part.from - SEARCHED_MAX), part.from);
  const after = text.slice(part.to, part.to + SEARCHED_MAX);
  return leadsItself({ part, before, after, server: own?.value ?? '' });
}
