// The lines that `npm run lab` prints.

import { CHECKS, type Check } from '../checks.ts';
import {
  type Activity,
  type Failure,
  FIRST_CLIENT,
  RULE_OF,
  serverName,
} from '../cluster/failure.ts';
import type { CaseEvent, Result } from '../run.ts';
import type { State } from '../student/state.ts';
import { describeCause, describeFailure, fill, type Words } from '../words/words.ts';
import type { Layers } from './layers.ts';

const CONTENT_LENGTH_MAX = 300;
/** A longer case shows this many events at its beginning and at its end. */
const EVENTS_SHOWN = 8;
const INDEXES_SHOWN = 4;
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
  return `${part} ${name}`;
}

export function repeatCommand(files: readonly string[], { name }: Check, seed: number): string {
  const paths = files.map(file => (/^[\w./-]+$/.test(file) ? file : `"${file}"`));
  return ['npm run lab --', ...paths, name, '--seed', seed].join(' ');
}

/** `own` is null unless a service has run on a Raft, of which at least one is the student's. */
export function failureLines(
  words: Words,
  title: string,
  result: Result,
  repeat: string,
  own: Layers['own'] | null,
): string[] {
  const { labels } = words;
  const failure = result.failure!;
  const { server, activity } = failure;
  const rows = [
    [labels.problem, describeFailure(words, failure)],
    [labels.cause, describeCause(words, failure)],
    [labels.rule, words.rules[RULE_OF[failure.kind]]],
    [labels.layer, own && describeLayer(words, failure, own)],
    [
      (server ?? 0) < FIRST_CLIENT ? labels.server : labels.client,
      server === undefined ? null : serverName(server),
    ],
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
    ...operationLines(words, failure),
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

function describeLayer(words: Words, { isInService }: Failure, own: Layers['own']): string {
  const layer = isInService ? 'service' : 'raft';
  const file = own[layer];
  return file === null ? words.layers.reference : fill(words.layers[layer], { file });
}

/** Lists the operations that show that a history is not linearizable. */
function operationLines(words: Words, { operations }: Failure): string[] {
  if (operations === undefined) return [];
  const width = Math.max(...operations.map(({ text }) => text.length));
  const clientWidth = Math.max(3, ...operations.map(({ client }) => client.length));
  const lines = operations.map(
    ({ client, calledAt, returnedAt, text, answeredBy, indexes = [] }) => {
      const times = `${seconds(calledAt)} – ${returnedAt === null ? '?' : seconds(returnedAt)}`;
      const listed = indexes.length > INDEXES_SHOWN ? [indexes[0], '…', indexes.at(-1)] : indexes;
      const notes = [
        answeredBy === undefined ? '' : fill(words.answeredBy, { server: answeredBy }),
        indexes.length === 0 ? '' : fill(words.inLog, { indexes: listed.join(' ') }),
      ].filter(note => note !== '');
      return `    ${times.padEnd(15)} ${client.padEnd(clientWidth)} ${text.padEnd(width)}  ${notes.join(', ')}`.trimEnd();
    },
  );
  return [`  ${words.operations}`, ...lines];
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
  if (!('content' in activity)) return text;
  if (!('method' in activity)) return `${text} ${shorten(activity.content)}`.trimEnd();
  const { method, peer, content } = activity;
  return `${fill(text, { method, peer: serverName(peer) })} ${shorten(content)}`.trimEnd();
}

function seconds(ms: number): string {
  return (ms / 1000).toFixed(3);
}
