// What a person does to a server where it stands: by the menu beside it, or by a key.

import type { Frame } from '../engine/frame.ts';
import type { Act } from '../engine/run.ts';
import type { UiWord } from '../words/types.ts';
import { act } from './moves.ts';
import { chosenServer, isArticle, isTouched, lesson, nameOf, shown, words } from './store.ts';

lesson.subscribe(() => {
  isTouched.value = false;
});

type Touch = readonly [key: string, word: UiWord, act: Act];

/** Cuts one server off, and leaves a split that is there already. */
export function cutOff({ servers, cuts }: Frame, at: number): Act {
  const groups: number[][] = [];
  for (const { id } of servers.filter(server => server.id !== at)) {
    const group = groups.find(([first]) => !cuts.includes(`${first}>${id}`));
    if (group === undefined) groups.push([id]);
    else group.push(id);
  }
  return { do: 'split', groups };
}

/** Its value is the number of its request, so no two are equal. */
export function nextWrite({ requests }: Frame, at: number): Extract<Act, { do: 'put' }> {
  return { do: 'put', at, client: 'you', command: `x=${(requests.at(-1)?.id ?? 0) + 1}` };
}

function touches(): Touch[] {
  const at = chosenServer.value;
  const server = shown.value?.frame.servers[at - 1];
  if (server === undefined || shown.value!.isRecording || isArticle(lesson.value)) return [];
  const { frame } = shown.value!;
  const isApart = frame.servers.every(({ id }) => id === at || frame.cuts.includes(`${at}>${id}`));
  const link: Touch = isApart
    ? ['x', 'healAll', { do: 'heal' }]
    : ['x', 'cutOff', cutOff(frame, at)];
  if (!server.up) return [['r', 'restart', { do: 'restart', at }], link];
  return [
    ['c', 'crash', { do: 'crash', at }],
    ['t', 'timeoutNow', { do: 'timeout', at }],
    link,
    ['w', 'put', nextWrite(frame, at)],
  ];
}

export function touchBy(key: string): void {
  const [, , what] = touches().find(([own]) => own === key) ?? [];
  if (what === undefined) return;
  closeTouch();
  void act(what);
}

export function closeTouch(): void {
  if (isTouched.value) document.querySelector<SVGElement>('.server[aria-pressed=true]')?.focus();
  isTouched.value = false;
}

/** `x` and `y`: the server's place, as shares of the picture. The menu opens towards the middle. */
export function TouchMenu({ x, y }: { x: number; y: number }) {
  if (!isTouched.value || touches().length === 0) return null;
  const side = x > 0.55 ? { right: `${109 - 100 * x}%` } : { left: `${9 + 100 * x}%` };
  const style = { ...side, top: `${100 * y}%`, translate: `0 ${-100 * y}%` };
  return (
    <fieldset class="touch" style={style} aria-label={nameOf(chosenServer.value)}>
      <b>{nameOf(chosenServer.value)}</b>
      {touches().map(([key, word]) => (
        <button type="button" key={key} aria-keyshortcuts={key} onClick={() => touchBy(key)}>
          {words.value.ui[word]} <kbd>{key}</kbd>
        </button>
      ))}
    </fieldset>
  );
}
