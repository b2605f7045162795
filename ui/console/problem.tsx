import type { JSX } from 'preact';
import type { Problem, Session } from '../../src/console/api.ts';
import { consoleUrl } from './api.ts';
import { visible } from './bytes.ts';
import { words } from './language.ts';
import { Command } from './parts.tsx';

/** A service does not know the URL under which the user reaches it, so its commands have a placeholder. */
function withUrl(command: string): string {
  const quoted = /^[\w:/.-]+$/.test(consoleUrl)
    ? consoleUrl
    : `'${consoleUrl.replaceAll("'", '%27')}'`;
  return command.replace(/ --url URL$|(?<=^[a-z ]+) --url URL(?= -- )/, () => ` --url ${quoted}`);
}

export function ProblemCard(props: { problem: Problem; kind: Session['kind'] }): JSX.Element {
  const { name, severity, subject, peer, detail, command } = props.problem;
  const { meaning, advice } = words.value.explain(props.problem, props.kind);
  return (
    <div class={`problem ${severity}`}>
      <p class="problem-name">
        <span class="hidden">{words.value.severity[severity]}: </span>
        <code>{name}</code> <b>{visible(peer === undefined ? subject : `${subject} → ${peer}`)}</b>
      </p>
      <p>{meaning}</p>
      {detail !== '' && <p class="detail">{visible(detail, true)}</p>}
      <p class="soft">{advice}</p>
      {command !== null && <Command text={withUrl(command)} />}
    </div>
  );
}
