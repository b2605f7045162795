// Decides whether a part of a line is about the server that printed it. A part that may be about another server is
// `unclear`: it accuses nobody, and keeps the log from being called sound.

import { type Part, ROLE, SERVER_WORD } from './parts.ts';

const form = (text: string, flags = 'i'): RegExp => new RegExp(text, flags);

/** A server with a word, a letter or a bracket before its number. */
const NAME = String.raw`(?:\b(?:${SERVER_WORD}|${ROLE})[ #[(]{0,2}S?|\bS|\[)(\d+)\b[\])}]?`;
/** A server that is no object, as in "from S1", may be the subject of what follows. */
const SUBJECT = form(
  String.raw`(?<!(?:\b(?:from|to|for|by|with)|->|<-|[=给向])[ [{(]{0,2}(?:[a-z]+ )?)${NAME}`,
  'gi',
);
/** Directly behind a subject: "peer 0 state=Leader", "S0 has log [1]". */
const ITS_STATE = /^(?:'s| has| is(?: in)?)?[ :]+(?:state|role|term|log|commit|voted?_?for|T\d)/i;
/** Directly behind the word "leader": "is 0", "=S0", "(0)", "'s term". */
const LEADER_NAMED = form(
  String.raw`^(?:'s|(?: is| now| was| of term \d+)*[ :=([>-]+(?:${SERVER_WORD} ?)?S?\d)`,
);
const VALUES = /\b(?:\w*term|T|\w*index)[ :=]*\d+|\w+=\S+|任期 ?\d+/gi;
const CLAUSE_END = /[,;:.!|()[\]{}，：]| - |\b(?:and|so|then)\b/;
/** All words of a clause up to "leader", if the clause has no subject of its own. */
const WITHOUT_SUBJECT = form(
  String.raw`^(?:\W|成为|变为|变成|(?:bec[oa]m\w+|am|'m|is|as)(?: now)?(?: an?| the)? new|from ${ROLE}|candidate(?= ?(?:[-=→]|to))|(?:bec[oa]m|convert|chang|switch|transit|promot|turn)\w*\b|become|(?:I|am|m|is|was|has|have|been|will|be|now|just|finally|successfully|elected|an?|the|as|in|at|for|(?:in)?to|my|its|state|role)\b)*$`,
);
const FIRST_PERSON = /\b(?:I|my)\b/i;
const OF_A_LEADER = /heartbeat|append|snapshot|心跳|\bfrom \D{0,8}\d|\b(?:sen[dt]|repl|forward)/i;
const WINS =
  /votes|vote\w* ?(?:granted |reply )?from|vote ?re[ps]|majority|quorum|\bwon|\bwins|票/i;
/** Directly before an event: "sees 0 step down", "…, who voted for 2". */
const ANOTHER_ACTS =
  /(?:(?:^\s*|[,;] |\b(?:sees?|saw|knows?|learn\w+|hears?) )\d+|\b(?:who|which|sender|some\w+)) (?:has |is |was )?$/i;
/** The words between an event's subject and its value. */
const EVENT_WORDS = /\b(?:bec[oa]m|convert|chang|switch|vot|grant|g[ia]v)\D*$/i;
/** Directly before a role: "heartbeat from 0 state=". */
const SENDERS_ROLE = /(?:heartbeat|append\w*) from \D{0,8}\d+\W{1,2}(?:term\W+\d+\W+)?state\W+$/i;
/** Longer lines are commands, and no sentences. */
const SEARCHED_MAX = 400;

/** Blanks the server's own name where a line repeats it as its subject: "[1] server 1 became leader". */
export function withoutOwnName(text: string, own: Part | undefined): string {
  return text.replace(SUBJECT, (name: string, id: string) =>
    id === idOf(own) && !/^[lcf]/i.test(name) ? ' '.repeat(name.length) : name,
  );
}

function idOf(server: Part | undefined): string | undefined {
  return server?.value.replace(/^S/, '');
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
    const hasOther = others.some(({ index }) => index < at);
    const isUnclear =
      (described !== undefined && at > described.index) ||
      (part.isEvent === true && ANOTHER_ACTS.test(before.replace(EVENT_WORDS, ''))) ||
      (isLeader(part) && !leadsItself(part, before, rest.slice(part.to - start), hasOther));
    return isUnclear ? { ...part, field: 'unclear' } : part;
  });
}

function isLeader({ field, value }: Part): boolean {
  return field === 'role' && /leader/i.test(value);
}

function leadsItself({ isEvent }: Part, before: string, after: string, hasOther: boolean): boolean {
  if (/(?:role|state)\W+$/i.test(before)) return !SENDERS_ROLE.test(before);
  if (LEADER_NAMED.test(after)) return false;
  if (isEvent !== true) return true;
  const clause = before.replace(VALUES, '').split(CLAUSE_END).at(-1)!;
  if (!WITHOUT_SUBJECT.test(clause)) return false;
  if (FIRST_PERSON.test(clause)) return true;
  return !hasOther && (WINS.test(before) || !OF_A_LEADER.test(before));
}
