// The lines that `npm run lab` prints.

import { type Activity, RULE_OF, serverName } from '../cluster/failure.ts';
import type { Result } from '../run.ts';
import { SCENARIOS } from '../scenarios/index.ts';
import type { Scenario } from '../scenarios/scenario.ts';
import { describeFailure, fill, type Words } from '../words/words.ts';

const CONTENT_LENGTH_MAX = 300;
const NAME_WIDTH = 30;
const HELP_WIDTH = 100;

export type Totals = Pick<Result, 'virtualMs' | 'messages' | 'bytes'>;

export function passedLine(words: Words, title: string, totals: Totals): string {
  const figures = fill(words.figures, {
    seconds: (totals.virtualMs / 1000).toFixed(1).padStart(6),
    messages: String(totals.messages).padStart(6),
    kilobytes: (totals.bytes / 1000).toFixed(0).padStart(5),
  });
  return `✓ ${title.padEnd(NAME_WIDTH + 3)} ${figures}`;
}

export function titleOf({ part, name }: Scenario): string {
  return `${part.padEnd(2)} ${name}`;
}

export function repeatCommand(file: string | null, { name }: Scenario, seed: number): string {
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
    [labels.show, failure.kind === 'endlessLoop' ? null : `${repeat} --open`],
  ];
  const prints = result.prints.map(
    ({ atMs, server: id, text }) => `    ${seconds(atMs)} ${serverName(id)} ${text}`,
  );
  return [
    `✗ ${title}  ${fill(words.failedAt, { seconds: seconds(result.virtualMs) })}`,
    ...(prints.length === 0 ? [] : [`  ${labels.prints}`, ...prints]),
    ...rows.filter(([, text]) => text !== null).map(([label, text]) => `  ${label}  ${text}`),
  ];
}

export function helpLines(words: Words): string[] {
  const lines = [words.usage, ''];
  for (const [i, { part, name }] of SCENARIOS.entries()) {
    const isNewPart = part !== SCENARIOS[i - 1]?.part;
    if (isNewPart || lines.at(-1)!.length + name.length >= HELP_WIDTH) {
      lines.push((isNewPart ? part : '').padEnd(3));
    }
    lines.push(`${lines.pop()} ${name}`);
  }
  return lines;
}

function describeActivity(words: Words, activity: Activity): string {
  const text = words.activities[activity.kind];
  if (!('method' in activity)) return text;
  const { method, peer, content } = activity;
  const cut = content.length > CONTENT_LENGTH_MAX;
  const half = CONTENT_LENGTH_MAX / 2;
  const shown = cut ? `${content.slice(0, half)} … ${content.slice(-half)}` : content;
  return `${fill(text, { method, peer: serverName(peer) })} ${shown}`.trimEnd();
}

function seconds(ms: number): string {
  return (ms / 1000).toFixed(3);
}
