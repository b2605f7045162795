// The named values of a line: `term=2`, `T:2`, `commitIndex 0 -> 1`, `log [{1 7}]`. A value that belongs to a
// message or to an entry is not the server's own, and taking it for that would accuse a sound run.

import { eventsIn } from './events.ts';
import { headOf } from './head.ts';
import { hasOnlyKnownWords } from './known-words.ts';
import { mentionIn } from './mentions.ts';
import { before, blankedParts, type Field, LIST, type Part, partOf, ROLE } from './parts.ts';
import { roleOf } from './roles.ts';
import { isLeader, withoutOwnName, withSubjects } from './subject.ts';

const IS = `"?(?: is| now| to| up to| from| at)* ?[:=[(]? ?["']?`;
/** Of `0 -> 1` and `from 0 to 1`, the second number counts. */
const NUMBER = String.raw`(?:-?\d+ ?(?:-+>|=>|→| to(?<=from \d+ to)) ?(?:T:?|term=)?)?(-?\d+)\b`;
/** Behind `=` anything is a value, so that the page can say what it could not read. */
const ANY = String.raw`=("[^"]*"|[^\s,]+)`;

function named(names: string, value: string): RegExp {
  return new RegExp(String.raw`(?<!\w)(${names})(?:${IS}${value}|${ANY})`, 'dgi');
}

const TERM = named(
  String.raw`(?:(?:cur(?:r|rent)?|my|new)[ _]?)?term|(?<!(?:vote|for)=)T(?=:? ?\d+(?![.:]?\d))|任期`,
  NUMBER,
);
const LOG = named('(?:my ?)?logs?', String.raw`(${LIST}|(?<==)\d[^\s,]*(?:,\d[^\s,]*)+)`);
const ENTRY = /\b(entry)=("[^"]*"|\S+)/dgi;
/** Commands are a user's text: `log=[1:role=leader]` makes no leader. */
const COMMANDS = new RegExp(String.raw`(?<=\b(?:log|entry)=)(?:${LIST}|"[^"]*"|\d+:\S+)`, 'gi');
const OTHERS: readonly (readonly [Field, RegExp])[] = [
  ['role', named('state|role', String.raw`(?:\w+ ?-> ?(?:state|role)=)?(${ROLE}|\d)\b`)],
  ['vote', named('voted?_?for|vote(?==)', String.raw`(S?-?\d+)\b`)],
  [
    'commit',
    named('commit(?:s|ted)?[ _]?(?:index|idx)|commit(?:s|ted)?(?= up to|"?[=:])|CI', NUMBER),
  ],
  ['applied', named('last_?applied|applied(?==)', NUMBER)],
  ['time', /\b(time)=("?[\d.]+"?)(?![\d:-])/dgi],
];
/** A role among the labels at the start of a line: `[1][T3][Leader]`. */
const LABELLED = new RegExp(
  String.raw`^\W*(?:(?:cur\w*)?T(?:erm)?[ :=]{0,2}\d+\W+)?(${ROLE})\b(?!=|[ :]+(?:is\b|[SN]?\d)|'s)(?=[^ ]| \W| T(?:erm)?[ :=]?\d|$)`,
  'di',
);
const MESSAGE =
  /(?:->|<-) ?(?:S|\[)\d|^\W*(?:->|<-)|\b(?:sen[dt]|rece?i?v|got|reject|refus|den[yi]|ignor|request|reply|respon|args|stale|handl|AppendEntr|InstallSnap|heartbeat|from (?!\d+ to))|收到|发送|拒绝/i;
const FOREIGN =
  /(?:(?<!\b(?:rf|r|self|this))(?<=\w)\.|\w's |\b(?:last|prev|previous|(?<!to )log|conflict|entry|old|their|its|his|snapshot|args|reply|included) )$/i;
const OWN = /\b(?:my|own|cur\w*|rf|self|saved|now)\b|^(?:my|cur)/i;
/** Some entries, and not the whole log. */
const PIECE =
  /\b(?:append\w*|add\w*|sen[dt]\w*|receiv\w*|got|new|appl\w+|commit\w*|truncat\w+|delet\w+) $/i;
const ENTRIES = new RegExp(String.raw`(?=\[ ?&?\{)${LIST}`, 'g');
const STRUCT = /\{(?:[^{}]|\{[^{}]*\})*\}/g;

interface Line {
  /** Without its head, its entries and the structs of its messages. */
  readonly text: string;
  /** From here on the line speaks of a message. */
  readonly messageAt: number;
}

/** At most one part for each field. */
export function partsOf(whole: string): Part[] {
  const bare = whole.replace(COMMANDS, hidden);
  const head = headOf(bare);
  const line = lineOf(bare, head);
  const server = head.find(({ field }) => field === 'server');
  const told = withoutOwnName(line.text, server);
  const sorted = (parts: readonly Part[]): Part[] => withSubjects(parts, told, server);
  const events = sorted(eventsIn(told));
  const others = sorted(
    OTHERS.flatMap(([field, form]) => own(line.text, form).map(m => partOf(field, m))),
  );
  const role = others.find(({ field }) => field === 'role');
  const hasEvent = events.some(({ field }) => field !== 'unclear' && field !== 'claim');
  const terms = sorted(termsIn(line, role, hasEvent));
  const all = [...events, ...others, ...head, ...terms];
  all.push(...sorted([...logIn(whole, line, role), ...entriesIn(whole, line)]));
  if (terms[0]?.field === 'term') all.push(...sorted(labelledRole(line, head)));
  const parts = withoutIdleClaim(
    all.filter((part, i) => all.findIndex(({ field }) => field === part.field) === i),
  );
  const lead = parts.find(isLeader);
  if (lead !== undefined) {
    if (hasOnlyKnownWords(line.text, [...parts, ...all.filter(isLeader)], lead)) return parts;
    return parts.map(part => (part === lead ? { ...part, field: 'claim', isEvent: false } : part));
  }
  if (parts.some(({ field }) => field === 'claim' || field === 'unclear')) return parts;
  const logs = parts.filter(({ field }) => field === 'log');
  const mention = mentionIn(blankedParts(bare.replace(ENTRIES, hidden), logs), server?.value ?? '');
  return mention === null ? parts : [...parts, mention];
}

/** A line that has its server's role leaves no doubt about it. Only an event may still be that of another leader. */
function withoutIdleClaim(parts: Part[]): Part[] {
  const role = parts.find(({ field }) => field === 'role');
  if (role === undefined) return parts;
  const leads = roleOf(role.value) === 'leader';
  return parts.filter(({ field, isEvent }) => field !== 'claim' || (isEvent === true && !leads));
}

function hidden(text: string): string {
  return '~'.repeat(text.length);
}

function lineOf(whole: string, head: readonly Part[]): Line {
  const bare = blankedParts(whole, head).replace(ENTRIES, hidden);
  const messageAt = MESSAGE.exec(bare)?.index ?? bare.length;
  const text = bare.slice(0, messageAt) + bare.slice(messageAt).replace(STRUCT, hidden);
  return { text, messageAt };
}

const MATCHES_MAX = 8;

function own(text: string, form: RegExp): RegExpExecArray[] {
  const matches = [...text.matchAll(form)].slice(0, MATCHES_MAX);
  const isLeaders = (match: RegExpExecArray): boolean =>
    /^c/i.test(match[0]) &&
    form !== TERM &&
    /(?<![=:]|state|role|bec[oa]mes?) leader $/i.test(before(match));
  return matches.filter(match => !FOREIGN.test(before(match)) && !isLeaders(match));
}

/** A server that takes a role or votes is in the highest term that its line names. */
function termsIn(line: Line, role: Part | undefined, hasEvent: boolean): Part[] {
  const matches = own(line.text, TERM);
  const highest = (field: Field): Part[] =>
    matches.map(match => partOf(field, match)).sort((a, b) => Number(b.value) - Number(a.value));
  if (hasEvent) return highest('term');
  const mine =
    matches.find(isCalledOwn) ??
    matches.find(match => match.index < line.messageAt) ??
    matches.findLast(
      match =>
        isBesideLog(match) ||
        (role !== undefined && standTogether(line, partOf('term', match), role)),
    );
  return mine === undefined ? highest('carried') : [partOf('term', mine)];
}

function isCalledOwn(match: RegExpExecArray): boolean {
  const word = /\w*\W?$/.exec(before(match))![0];
  return OWN.test(match[0].slice(0, 16)) || OWN.test(word);
}

/** `log=` and `entry=` are always the server's own, and so is a `term=` in the same row of pairs. */
function isBesideLog({ input, index }: RegExpExecArray): boolean {
  if (input.startsWith('~ term=', index - 2) && /\b(?:log|entry)=~+ $/.test(input.slice(0, index)))
    return true;
  return /^term=\d+,? (?:(?:commit|vote|applied)=\S+ )*(?:log|entry)=/.test(input.slice(index));
}

/** Messages carry no role, so a term right beside one is part of the server's state. */
function standTogether({ text }: Line, a: Part, b: Part): boolean {
  return /^[ ",]{1,3}(?:(?:commit|vote|applied|log|entry)=\S+ )*\w+\W+$/.test(
    text.slice(Math.min(a.to, b.to), Math.max(a.from, b.from)),
  );
}

function entriesIn(whole: string, { text }: Line): Part[] {
  const matches = own(whole, ENTRY).filter(({ index }) => text[index] !== '~');
  return matches.map(match => partOf('entry', match));
}

function logIn(whole: string, { text, messageAt }: Line, role: Part | undefined): Part[] {
  const isWhole = (match: RegExpExecArray): boolean => {
    if (text[match.index] === '~') return false;
    if (match[0].startsWith('log=') || isCalledOwn(match)) return true;
    return !PIECE.test(before(match)) && (match.index < messageAt || (role?.from ?? 0) > messageAt);
  };
  const match = own(whole, LOG).findLast(isWhole);
  return match === undefined ? [] : [partOf('log', match)];
}

function labelledRole({ text }: Line, head: readonly Part[]): Part[] {
  const from = head.at(-1)?.to ?? 0;
  const match = LABELLED.exec(text.slice(from, from + 80));
  if (match === null) return [];
  const part = partOf('role', match);
  return [{ ...part, from: from + part.from, to: from + part.to }];
}
