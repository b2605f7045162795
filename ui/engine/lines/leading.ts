// Decides whether a line positively says that its own server leads. Only the forms that are listed here do. Any other
// mention of a leader is a `claim`, which accuses nobody. So an unknown wording can make a verdict undecided, but never red.

import { type Part, ROLE, SERVER_WORD, serverKey } from './parts.ts';

const form = (text: string, flags = 'i'): RegExp => new RegExp(text, flags);

/** A term or an index, or a named value that is about no other server. */
const VALUES = form(
  String.raw`\b(?:\w*term|T|\w*index)"?[ :=]*\d+(?: ?-+> ?(?:T:?)?\d+)?|任期 ?\d+|\b(?:role|state|vote\w*|commit\w*|applied|log|entry|time|ts|level)"?[=:] ?(?:"[^"]*"|[^\s,]*)`,
  'gi',
);
const LABELS = form(
  String.raw`\b(?:info|debug|warn\w*|trace|raft|msg|message|event)\b|[\w/.-]+\.\w+:\d+`,
  'gi',
);
const CLAUSE_END = /[,;:.!|()[\]{}，：]| - |\b(?:and|so|then)\b/g;
/** All words of a clause up to "leader", if the clause has no subject of its own. */
const WITHOUT_SUBJECT = form(
  String.raw`^(?:[^\p{L}\p{N}]|在|于|成为|变为|变成|(?:bec[oa]m\w+|am|'m|is|as)(?: now)?(?: an?| the)? new|from ${ROLE}|candidate(?= ?(?:[-=→]|to))|(?:bec[oa]m|convert|chang|switch|transit|promot|turn)(?:e|e?[sd]|ing|ion(?:s|ed|ing)?)?|(?:I|am|m|is|was|has|have|been|now|just|finally|successfully|elected|(?<=(?:bec[oa]m\w+|am|'m|is|now|as) )an?|(?<!(?:to|elected) )the|as|in|at|for|(?:in)?to|my|its|state|role)\b)*$`,
  'iu',
);
const FIRST_PERSON = /\b(?:I|my)\b/i;
/** All words of the earlier clauses, which can tell only of the server's own election. */
const OWN_ELECTION = form(
  String.raw`^(?:(?:votes?|reply|response|granted) from (?:${SERVER_WORD} )?[\w-]+\b|\(\d+\)|\d+(?: ?(?:/|of) ?\d+)? votes?\b|\d+/\d+\b(?! vote)|\d+ ?票|获得|收到|赢得|多数|选票|选举|票|[^\p{L}\p{N}]|(?:got|gets?|receive[sd]|has|have|achieved|reached|won|wins|enough|majority|quorum|votes?|request_?vote|election|candidate|bec[oa]me_?leader|a(?= [mqv])|the|of|for|in|at|with|and|so|then)\b)*$`,
  'iu',
);
/** Directly behind the role. A name, a value or a question mark is none of these. */
const ENDS_STATEMENT = form(
  String.raw`^(?:\(\))?(?:[ ~]*$|[,;!"'\])}>|，。！]|\.(?!\w)|[ :([{]{1,3}(?:T:? ?\d|(?:cur\w*)?term\b|任期|logs?\b|commit)| [-|] | \w+[=:]| (?:for|in|of|at|on|with|after|and|now|again)\b)`,
);
/** With these verbs the server itself is the leader. With "elected" or "switched to", a later word may name another. */
const OF_ITSELF = /bec[oa]m|convert|transit|promot|\bI\b|\bis\b|candidate|[成变]/i;
const ONLY_FILLERS = /^(?:\W|\b(?:for|in|of|at|now|with \d+ votes)\b)*$/i;
const DENIED_LATER = /^(?:\W|\b(?:for|in|of|at)\b)*(?:false|no|none)\b/i;
/** The keys and words that introduce a server. */
const NAMING = form(
  String.raw`\b(?:(?:${SERVER_WORD}|member|remote|target|sender|src|from|winner|who|(?:new_?)?leader)(?:_?id)?"?[=:] ?|(?:from|of|about|sees|saw|says|peer|member) (?:${SERVER_WORD} )?)["[{(#]?((?:节点)?[\w.-]+)`,
  'gi',
);
/** A name that is not the receiver of a message or vote. A number is one only at the beginning, and elsewhere counts something. */
const BARE_NAME =
  /(?<!\b(?:to|for) |-> ?|(?:to|for|vote)=|[\w.])(?:(?:[A-Za-z]+[-_]?|节点)\d+|[A-Za-z]|(?<=^\W*)\d+)\b/g;
const STATE_KEY = /\b(?:role|state)(?:"?\s?(?:is|now|[:=])\s?|[ [(])["']?$/i;
/** Directly before the key, these make it another state than the present one. */
const NOT_PRESENT =
  /\b(?:not|if|expect\w*|want\w*|requir\w+|need\w*|target|next|was|until|leader|to|for|after|reject\w*)\W+\w+\W+$/i;

/** As in "[leader] S1", which tells who the leader is. */
const NAME_FOLLOWS = form(
  String.raw`^\W*(?:is (?:now )?\W?)?(?:${SERVER_WORD} )?(?!T[: ]?\d|term|CI)(?:(?:[a-z]+[-_]?|节点)?\d+|[a-z]|nil|null)\b`,
);

export interface Mention {
  readonly part: Part;
  /** The line on both sides of the role, without its time and its server. */
  readonly before: string;
  readonly after: string;
  readonly server: string;
}

export function leadsItself(mention: Mention): boolean {
  const { part, before, after } = mention;
  if (part.isEvent === true) return ENDS_STATEMENT.test(after) && isOwnEvent(mention);
  const endsValue = ENDS_STATEMENT.test(after) || (before.endsWith('=') && after.startsWith(' '));
  if (STATE_KEY.test(before)) return endsValue && isOwnState(mention);
  // A label, as in "[1][T3][Leader]".
  return (
    /^ ?[\])}>|]/.test(after) &&
    !NAME_FOLLOWS.test(after) &&
    !pairNamesAnother(after, mention.server)
  );
}

/** As in "became leader in term 2". */
function isOwnEvent({ before, after, server }: Mention): boolean {
  const words = before.replace(VALUES, ' ').replace(LABELS, ' ');
  const end = [...words.matchAll(CLAUSE_END)].at(-1);
  const at = end === undefined ? 0 : end.index + end[0].length;
  const earlier = words.slice(0, at);
  const clause = words.slice(at);
  const later = after.replace(VALUES, ' ');
  if (!WITHOUT_SUBJECT.test(clause) || DENIED_LATER.test(later)) return false;
  // A server may quote another one after a colon.
  if (FIRST_PERSON.test(clause) && !/[:"]\W*$/.test(earlier)) return true;
  if (!OWN_ELECTION.test(earlier) || pairNamesAnother(later, server)) return false;
  // The clause of "won the election" is empty.
  return OF_ITSELF.test(clause) || clause.trim() === '' || ONLY_FILLERS.test(later);
}

/** As in "term=2 role=leader". */
function isOwnState({ before, after, server }: Mention): boolean {
  const words = before.replace(VALUES, ' ');
  if (NOT_PRESENT.test(before) || DENIED_LATER.test(after) || namesAnother(words, server))
    return false;
  if (pairNamesAnother(after.split('{')[0]!, server)) return false;
  return !words.match(BARE_NAME)?.some(name => isAnother(name, server));
}

/** Whether this is the name of another server of the same cluster. */
export function isAnother(name: string, server: string): boolean {
  return shapeOf(name) === shapeOf(server) && serverKey(name) !== serverKey(server);
}

function pairNamesAnother(text: string, server: string): boolean {
  return namesAnother(text.match(/\w+"?[=:] ?\S+/g)?.join(' ') ?? '', server);
}

function namesAnother(text: string, server: string): boolean {
  return [...text.matchAll(NAMING)].some(([, name]) => serverKey(name!) !== serverKey(server));
}

/** Equal for the names of one cluster, such as `n1` and `n2`, or `A` and `B`. */
function shapeOf(name: string): string {
  return serverKey(name)
    .replace(/\d+/, '0')
    .replace(/^[A-Z]$/, 'A')
    .replace(/^[a-z]$/, 'a');
}
