// Finds a word about leading that was not read as a role. It may be how a second leader announces itself, so it is a
// `claim`, unless it stands in one of the phrases here, which say that the line's server does not lead.

import { isAnother } from './leading.ts';
import { type Part, partOf, SERVER_WORD } from './parts.ts';

const LEADING =
  /lead[a-z]*|master|primary|(?<!s)elected|\b(?:led|won(?!')|wins?|victory|enough votes|in charge)\b|领导者?|领袖|主节点|主服务器|[为选升]主|[当胜]选|赢得/dgi;
const LEADER = '(?:(?:an?|the) )?(?:(?:new|current) )?leader';
const NO = String.raw`(?:false|no|none|null|nil|unknown|-1)\b(?! [a-z]+\b(?<!term)(?![=:]))`;
const HARMLESS = new RegExp(
  [
    String.raw`leader[ _]?commit|leader\w*\.\w+:\d+`,
    `leader(?:_?id)?"?(?: is|[ =:?]) ?["<]?${NO}`,
    String.raw`(?:\b(?:not|no|no longer)|wrong)[ _]?${LEADER}\b|\bnot enough votes|不是 ?(?:leader|领导者?)`,
    String.raw`\b(?:fail\w*|tr(?:y|ies|ying)|wants?) to (?:be|become) ${LEADER}\b`,
    String.raw`\b(?:heartbeats?|\w*entries|snapshot|message|request|hear[ds]?) from ${LEADER}\b`,
    String.raw`\b(?:repl(?:y|ies|ied)|respon\w+|forward\w*|redirect\w*) to ${LEADER}\b`,
    String.raw`leader\]? ?(?:-+>|=>|→|to) ?\[?(?:role=|state=?)?follower`,
  ].join('|'),
  'gi',
);
const NAME = String.raw`(?:${SERVER_WORD} )?((?:节点)?[\w-]+)`;
/** As in `leader=n1`. In "leader: 2 votes" and `is_leader=1` the number is no name. */
const NAMES_LEADER = new RegExp(
  String.raw`(?<![\w=:]|\b(?:is|am|as) )(?:current_?)?leader(?:_?id)?"?(?:[=:] ?| is | #)"?${NAME}(?=$|[,;"})\]]| (?:\w+[=:]|term|for|in|T\d))` +
    String.raw`|\bthat ${NAME} (?:is|became) ${LEADER}\b`,
  'gi',
);
/** The topic before a server, as in "003131 LEAD S1". */
const TOPIC = /^[\d\s:./]*LEAD (?=\S*\d|\[?(?:[A-Za-z]\b|[Nn]ode|[Ss]erver|节点))/;

/** `text` is the line without its commands. */
export function mentionIn(text: string, server: string): Part | null {
  if (text.search(LEADING) === -1) return null;
  const blank = (found: string): string => ' '.repeat(found.length);
  const rest = text
    .replace(TOPIC, blank)
    .replace(NAMES_LEADER, (found, a, b) => (isAnother(a ?? b, server) ? blank(found) : found))
    .replace(HARMLESS, blank);
  const [match] = rest.matchAll(LEADING);
  return match === undefined ? null : partOf('claim', match);
}
