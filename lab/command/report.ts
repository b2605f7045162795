// The lines that `npm run lab` prints.

import { CHECKS, type Check } from '../checks.ts';
import { type Activity, RULE_OF, serverName } from '../cluster/failure.ts';
import type { CaseEvent, Result } from '../run.ts';
import type { State } from '../student/state.ts';
import { describeFailure, fill, type Words } from '../words/words.ts';

const CONTENT_LENGTH_MAX = 300;
/** A longer case shows this many events at its beginning and at its end. */
const EVENTS_SHOWN = 8;
const NAME_WIDTH = 30;
const HELP_WIDTH = 100;

export type Totals = Pick<Result, 'virtualMs' | 'messages' | 'bytes' | 'cases'>;

export function passedLine(words: Words, title: string, totals: Totals): string {
  const figures = fill(totals.cases === undefined ? words.figures : words.cases, {
    cases: String(totals.cases).padStart(6),
    seconds: (totals.virtualMs / 1000).toFixed(1).padStart(6),
    messages: String(totals.messages).padStart(6),
    kilobytes: (totals.bytes / 1000).toFixed(0).padStart(5),
  });
  return `✓ ${title.padEnd(NAME_WIDTH + 3)} ${figures}`;
}

export function skippedLine(words: Words, title: string, field: string): string {
  return `- ${title}  ${fill(words.casesSkipped, { field })}`;
}

export function titleOf({ part, name }: Check): string {
  return `${part.padEnd(2)} ${name}`;
}

export function repeatCommand(file: string | null, { name }: Check, seed: number): string {
  const path = file === null || /^[\w./-]+$/.test(file) ? file : `"${file}"`;
  return ['npm run lab --', path, name, '--seed', seed].filter(word => word !== null).join(' ');
}

export function failureLines(
  words: Words,
  title: string,
  result: Result,
  repeat: string,
): string[] {
  const { labels } = words;
  const failure = result.failure!;
  const { server, activity } = failure;
  const rows = [
    [labels.problem, describeFailure(words, failure)],
    [labels.rule, words.rules[RULE_OF[failure.kind]]],
    [labels.server, server === undefined ? null : serverName(server)],
    [labels.event, activity === undefined ? null : describeActivity(words, activity)],
    [labels.repeat, repeat],
    [labels.show, failure.kind === 'endlessLoop' || result.failedCase ? null : `${repeat} --open`],
  ];
  const prints = result.prints.map(
    ({ atMs, server: id, text }) => `    ${seconds(atMs)} ${serverName(id)} ${text}`,
  );
  return [
    `✗ ${title}  ${fill(words.failedAt, { seconds: seconds(result.virtualMs) })}`,
    ...caseLines(words, result),
    ...(prints.length === 0 ? [] : [`  ${labels.prints}`, ...prints]),
    ...rows.filter(([, text]) => text !== null).map(([label, text]) => `  ${label}  ${text}`),
  ];
}

export function helpLines(words: Words): string[] {
  const lines = [words.usage, ''];
  for (const [i, { part, name }] of CHECKS.entries()) {
    const isNewPart = part !== CHECKS[i - 1]?.part;
    if (isNewPart || lines.at(-1)!.length + name.length >= HELP_WIDTH) {
      lines.push((isNewPart ? part : '').padEnd(3));
    }
    lines.push(`${lines.pop()} ${name}`);
  }
  return lines;
}

/** Lists the events of a failed case, each with the server's messages and its state if that has changed. */
function caseLines(words: Words, { failedCase }: Result): string[] {
  if (failedCase === undefined) return [];
  const { servers, events } = failedCase;
  const blocks = events.map(event => eventLines(words, event)).filter(lines => lines.length > 0);
  const omitted = blocks.length - 2 * EVENTS_SHOWN;
  if (omitted > 0) blocks.splice(EVENTS_SHOWN, omitted, ['    …']);
  const server = serverName(events[0]!.server);
  return [`  ${fill(words.smallestCase, { server, servers })}`, ...blocks.flat()];
}

function eventLines(words: Words, { atMs, activity, step }: CaseEvent): string[] {
  const head = `    ${seconds(atMs)} ${describeActivity(words, activity)}`;
  if (step === null) return [head];
  const { before, after, handled, answered, sent } = step;
  const receivers = new Map<string, string[]>();
  for (const { method, peer, args } of sent) {
    const text = `${method} ${shorten(JSON.stringify(args))}`;
    receivers.set(text, [...(receivers.get(text) ?? []), serverName(peer)]);
  }
  const lines = [...receivers].map(([text, peers]) => `→ ${peers.join(' ')} ${text}`);
  if (handled !== null)
    lines.push(`→ ${serverName(handled.peer)} ${JSON.stringify(handled.reply)}`);
  if (answered !== null)
    lines.unshift(fill(words.repliesTo, { request: shorten(JSON.stringify(answered.args)) }));
  const state = describeState(after);
  if (activity.kind === 'constructor' || state !== describeState(before)) lines.push(state);
  if (activity.kind === 'timer' && lines.length === 0) return [];
  return [head, ...lines.map(line => `          ${line}`)];
}

function describeState(state: State): string {
  const fields: (keyof State)[] = ['currentTerm', 'votedFor', 'commitIndex'];
  if (state.lastIncludedIndex > 0) fields.push('lastIncludedIndex', 'lastIncludedTerm');
  if (state.role === 'leader') fields.push('nextIndex', 'matchIndex');
  const values = fields.map(name => `${name}=${JSON.stringify(state[name])}`);
  return `${state.role} ${values.join(' ')} log=[${state.log.map(({ term }) => term)}]`;
}

/** Drops the dots with which the lab pads commands and snapshots, and then the middle of a long message. */
function shorten(json: string): string {
  const text = json.replace(/\.{4,}/g, '…');
  const half = CONTENT_LENGTH_MAX / 2;
  return text.length > CONTENT_LENGTH_MAX ? `${text.slice(0, half)} … ${text.slice(-half)}` : text;
}

function describeActivity(words: Words, activity: Activity): string {
  const text = words.activities[activity.kind];
  if (!('method' in activity)) return text;
  const { method, peer, content } = activity;
  return `${fill(text, { method, peer: serverName(peer) })} ${shorten(content)}`.trimEnd();
}

function seconds(ms: number): string {
  return (ms / 1000).toFixed(3);
}
