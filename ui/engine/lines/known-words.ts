// The words that may stand in a line which makes its server a leader. Any other word may turn the meaning around, as
// in "leaving state Leader", so such a line is only a `claim`.

import { blankedParts, type Part, ROLE, SERVER_WORD } from './parts.ts';

const anyOf = (...lists: string[]): RegExp =>
  new RegExp(`^(?:${lists.join(' ').replaceAll(' ', '|')})(?:e?[sd]|ing)?$`, 'i');

/** None of them denies a role, ends it or puts it into another time. A single letter names a server, but `F` is a role. */
const KNOWN = anyOf(
  `${SERVER_WORD} [a-eg-z] am an the my is has have now in at of for to from with and so then after up ok nil null`,
  'info debug warn(?:ing)? trace level msg message event time ts ms',
  'state role term cur(?:r|rent)? log entry entries command index idx commit(?:t(?=ed|ing))? ci applied apply',
  '(?:last|next|match)(?=$) len length vot(?:e|ing) request reply response majority quorum enough election won win',
  'got get receiv(?:e|ing) achieve reach grant start send sent broadcast heartbeat append replicat(?:e|ing) client',
  'store save persist reject args timer fire tick',
);
/** These tell how the server came to lead, but beside a state they may tell how it ceased to. */
const OF_EVENT = anyOf(
  'bec[oa]me? convert change? switch transit(?:ion)? promote? turn elect new as into was been its just finally',
  'successfully again',
);
const NO_WORDS = new RegExp(
  [
    String.raw`[\w/.-]{1,80}\.\w+:\d+|\b(?:DEBUG|INFO|WARNING):[\w.]+:|- [\w.]+ - (?=[A-Z]+ - )`,
    String.raw`\b(?:command|cmd)[=:] ?\S+|\b[A-Za-z]+[-_]?\d+\b|leader_?(?:commit|id)|(?:last|next|match)_?(?=index|applied|log)|to (?:all )?followers`,
    String.raw`updat\w+ (?=commit|log|match|next)`,
    '节点|服务器|任期|成为|变为|变成|获得|收到|赢得|多数|选票|选举|发送|心跳|日志|[票在于]',
  ].join('|'),
  'gi',
);
/** Those of the course's debugging guide, before the server. */
const TOPIC = /\b(?:CLNT|CMIT|LEAD|PERS|SNAP|TEST|TIMR|TRCE)\b/g;
const EARLIER_ROLE = new RegExp(
  String.raw`${ROLE}(?=(?:\(\w+\))?[\])]? ?(?:-+>|=>|→|to))|\bbec[oa]me_?leader|^\W*candidate\b`,
  'gi',
);
const LATER_STATE = /^\W*?(?:-+>|=>|→|to\b)/;
/** A leader whose term changes is about to step down. */
const NEW_TERM =
  /(?:term|\bT)[ :=]*(?:to\b|(?:from )?\d+\W*?(?:-+>|=>|→|to\b) ?(?:T:?|term[ =])?\d)/i;
/** A longer line has words that nobody has looked at. */
const LENGTH_MAX = 2_000;

/** `text` is the line without its commands, and `parts` were read from it. */
export function hasOnlyKnownWords(text: string, parts: readonly Part[], role: Part): boolean {
  const rest = blankedParts(text, parts);
  const serverAt = Math.min(role.from, parts.find(({ field }) => field === 'server')?.from ?? 0);
  const head = rest.slice(0, role.from).replace(TOPIC, (all, at) => (at < serverAt ? '' : all));
  const tail = rest.slice(role.to);
  const line = `${head.replace(EARLIER_ROLE, ' ')} ${tail}`.replace(/[~\s]+/g, ' ');
  if (line.length > LENGTH_MAX || LATER_STATE.test(text.slice(role.to))) return false;
  if (role.isEvent !== true && NEW_TERM.test(text)) return false;
  const words = line.replace(NO_WORDS, ' ').match(/\p{Lu}?\p{Ll}+|\p{Lu}+(?!\p{Ll})|\p{L}/gu) ?? [];
  return words.every(word => KNOWN.test(word) || (role.isEvent === true && OF_EVENT.test(word)));
}
