// The components that several pages use.

import { signal } from '@preact/signals';
import type { ComponentChildren, JSX } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { Listing } from '../../src/shared/console/api.ts';
import { CallError, consoleUrl, type Polled } from './api.ts';
import { visible } from './bytes.ts';
import { clockTime, words } from './language.ts';

export function errorText({ code, message }: CallError): string {
  if (code === 'NO_ANSWER') return words.value.noAnswer;
  if (code === 'SECRET_REQUIRED') return words.value.needsLink(consoleUrl);
  if (code === 'FOREIGN') return words.value.foreignAnswer(message);
  return visible(words.value.detail(message.replace(/^etcdserver: /, '')));
}

/** Shows an answer, and says so if it is missing, old or unconfirmed. */
export function Answer<Data extends object>(props: {
  readonly of: Polled<Data>;
  readonly children: (data: Data) => ComponentChildren;
}): JSX.Element {
  const { data, error, at } = props.of;
  const w = words.value;
  const { isStale = false, rows = [], total = 0 } = (data ?? {}) as Partial<Listing<unknown>>;
  // The banner reports a member that does not answer.
  const isReported = error?.code === 'NO_ANSWER' && data !== null;
  return (
    <>
      {error !== null && (
        <p class="notice">
          {!isReported && errorText(error)} {data !== null && w.lastKnown(clockTime(at))}
        </p>
      )}
      {error === null && isStale && <p class="notice">{w.stale}</p>}
      {data === null ? error === null && <p class="empty">{w.loading}</p> : props.children(data)}
      {total > rows.length && <p class="soft">{w.cutOff(rows.length, total)}</p>}
    </>
  );
}

/** On a narrow screen each row becomes a block, and each cell is labelled with its column. */
export function Table(props: {
  readonly label: string;
  readonly columns: readonly string[];
  readonly rows: readonly (readonly [key: string, ...cells: ComponentChildren[]])[];
}): JSX.Element {
  return (
    <table class="rows" aria-label={props.label}>
      <thead>
        <tr>
          {props.columns.map(column => (
            <th key={column} scope="col">
              {column}
            </th>
          ))}
        </tr>
      </thead>
      <tbody>
        {props.rows.map(([key, ...cells]) => (
          <tr key={key}>
            {cells.map((cell, i) => (
              <td key={i} data-label={props.columns[i]}>
                <div>{cell ?? '–'}</div>
              </td>
            ))}
          </tr>
        ))}
      </tbody>
    </table>
  );
}

export function Command({ text }: { readonly text: string }): JSX.Element {
  const [copied, setCopied] = useState<string | null>(null);
  const code = useRef<HTMLElement>(null);
  const copy = async () => {
    getSelection()?.selectAllChildren(code.current!);
    // The clipboard API exists only with HTTPS and on localhost.
    await (navigator.clipboard?.writeText(text) ?? document.execCommand('copy'));
    setCopied(text);
  };
  return (
    <div class="command">
      <code ref={code}>{visible(text)}</code>
      <button type="button" onClick={() => void copy().catch(() => {})}>
        {copied === text ? words.value.copied : words.value.copy}
      </button>
    </div>
  );
}

const SUCCESS_SHOWN_MS = 5000;
const outcome = signal<{ readonly text: string; readonly hasFailed: boolean } | null>(null);

export function announce(text: string, hasFailed = false): void {
  const shown = { text, hasFailed };
  outcome.value = shown;
  if (hasFailed) return;
  setTimeout(() => {
    if (outcome.value === shown) outcome.value = null;
  }, SUCCESS_SHOWN_MS);
}

/** Runs an action and announces its outcome. Ignores further calls meanwhile, so that a double click acts once. */
export function useAction(): (action: () => Promise<string | null>) => Promise<void> {
  const isBusy = useRef(false);
  return async action => {
    if (isBusy.current) return;
    isBusy.current = true;
    try {
      const text = await action();
      if (text !== null) announce(text);
    } catch (error) {
      if (!(error instanceof CallError)) throw error;
      announce(error.code === 'NO_ANSWER' ? words.value.noAnswerToAction : errorText(error), true);
    } finally {
      isBusy.current = false;
    }
  };
}

export function Outcome(): JSX.Element {
  const shown = outcome.value;
  const dismiss = () => {
    outcome.value = null;
  };
  return (
    <div role="status" class="outcome">
      {shown !== null && (
        <p class={shown.hasFailed ? 'failed' : ''}>
          <span>{shown.text}</span>
          <button type="button" onClick={dismiss}>
            {words.value.dismiss}
          </button>
        </p>
      )}
    </div>
  );
}

interface Question {
  readonly text: string;
  readonly verb: string;
  answer(isConfirmed: boolean): void;
}

const question = signal<Question | null>(null);

export function confirmed(text: string, verb: string): Promise<boolean> {
  return new Promise(answer => {
    question.value = { text, verb, answer };
  });
}

export function Confirmation(): JSX.Element | null {
  const dialog = useRef<HTMLDialogElement>(null);
  const asked = question.value;
  // Opened at once: until then, keys would go to the page behind it.
  useLayoutEffect(() => dialog.current?.showModal(), [asked]);
  if (asked === null) return null;
  const onClose = () => {
    asked.answer(dialog.current!.returnValue === 'yes');
    question.value = null;
  };
  return (
    <dialog ref={dialog} onClose={onClose} aria-labelledby="question">
      <p id="question">{asked.text}</p>
      <div class="buttons">
        <button type="button" onClick={() => dialog.current!.close()}>
          {words.value.back}
        </button>
        <button type="button" class="danger" onClick={() => dialog.current!.close('yes')}>
          {asked.verb}
        </button>
      </div>
    </dialog>
  );
}
