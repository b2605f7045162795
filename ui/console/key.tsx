// One key: its value, its history, and the editor, which saves only if nobody else has changed the key meanwhile.

import type { JSX } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { Base64, KeyHistory, KeyVersion, Session } from '../../src/shared/console/api.ts';
import { act, CallError, read, usePoll } from './api.ts';
import {
  base64Of,
  bytesOf,
  hexLines,
  indentJson,
  isPlainText,
  keyText,
  parseHex,
  textOf,
} from './bytes.ts';
import type { Space } from './data.tsx';
import { size, words } from './language.ts';
import { Answer, announce, confirmed, errorText, useAction } from './parts.tsx';
import { go, href, route } from './route.ts';
import { droppingEdits, useUnsaved } from './unsaved.ts';
import { Difference, FormatChoice, isCut, Value } from './value.tsx';

export function KeyPanel({
  space,
  name,
  session,
}: {
  space: Space;
  name: Base64;
  session: Session;
}): JSX.Element {
  const detail = usePoll('key', { ...space, key: name }, 2000);
  const [editing, setEditing] = useState<{ readonly base: KeyVersion | null } | null>(null);
  const heading = useRef<HTMLHeadingElement>(null);
  const perform = useAction();
  const w = words.value;
  useLayoutEffect(() => {
    if (editing === null) heading.current?.focus();
  }, [editing]);
  const remove = async ({ tag }: KeyVersion) => {
    if (!(await confirmed(w.confirmDelete(keyText(name)), w.delete))) return null;
    await act('delete', { ...space, key: name, tag });
    return w.deleted;
  };
  const showsKey = (to: URLSearchParams) =>
    to.get('tab') === 'data' &&
    to.get('key') === name &&
    (to.get('map') ?? undefined) === space.map;
  const current = detail.data?.current ?? null;
  return (
    <section aria-labelledby="key">
      <div class="heading">
        <h2 id="key" class="key-name" ref={heading} tabIndex={-1}>
          {keyText(name) || '""'}
        </h2>
        <a href={href({ ...route.value, key: undefined })}>{w.dismiss}</a>
      </div>
      <div class="key card">
        {editing !== null ? (
          <Editor
            space={space}
            name={name}
            base={editing.base}
            staysAt={showsKey}
            onEnd={() => setEditing(null)}
          />
        ) : (
          <Answer of={detail}>
            {() => (
              <>
                {current === null ? (
                  <p class="empty">{w.noSuchKey}</p>
                ) : (
                  <Value version={current} />
                )}
                {current !== null && <p class="soft small">{factsOf(current)}</p>}
                {session.canAct && (
                  <div class="buttons">
                    {!(current && isCut(current)) && (
                      <button type="button" onClick={() => setEditing({ base: current })}>
                        {current === null ? w.create : w.edit}
                      </button>
                    )}
                    {current !== null && (
                      <button type="button" onClick={() => perform(() => remove(current))}>
                        {w.delete}
                      </button>
                    )}
                  </div>
                )}
              </>
            )}
          </Answer>
        )}
        {current !== null && session.reads.includes('key-history') && (
          <History name={name} newest={current} />
        )}
      </div>
    </section>
  );
}

function factsOf({ valueBytes, revision, version, lease }: KeyVersion): string {
  const w = words.value;
  const facts = [
    revision && w.revision(revision),
    version && w.versionOfKey(version),
    size(valueBytes),
    lease && `${w.lease} ${lease}`,
  ];
  return facts.filter(Boolean).join(' · ');
}

/** The history is read when it is opened, and stays as it is then: a key that changes often would be unreadable. */
function History({
  name,
  newest,
}: {
  readonly name: Base64;
  readonly newest: KeyVersion;
}): JSX.Element {
  const [history, setHistory] = useState<KeyHistory | null>(null);
  const [error, setError] = useState<CallError | null>(null);
  const w = words.value;
  const load = (known: readonly KeyVersion[]) =>
    read('key-history', { key: name, before: known.at(-1)!.revision! }).then(
      ({ versions, end }) => {
        setError(null);
        setHistory({ versions: [...known, ...versions], end });
      },
      setError,
    );
  const { versions = [], end = 'more' } = history ?? {};
  return (
    <details
      class="history"
      onToggle={event => void (event.currentTarget.open ? load([newest]) : setHistory(null))}
    >
      <summary>{w.history}</summary>
      <ol>
        {versions.slice(0, end === 'more' ? -1 : undefined).map((version, i) => (
          <li key={version.revision}>
            <p class="soft small">{factsOf(version)}</p>
            <Difference before={versions[i + 1]?.value ?? ''} after={version.value} />
            {isCut(version) && (
              <p class="notice">{w.truncated(size(atob(version.value).length))}</p>
            )}
          </li>
        ))}
      </ol>
      {error !== null && <p class="notice">{errorText(error)}</p>}
      {end !== 'more' && <p class="soft small">{w.historyEnd[end]}</p>}
      {end === 'more' && history !== null && (
        <button type="button" onClick={() => load(versions)}>
          {w.older}
        </button>
      )}
    </details>
  );
}

export function NewKey({
  space,
  start,
  onEnd,
}: {
  space: Space;
  start: string;
  onEnd(): void;
}): JSX.Element {
  const [name, setName] = useState(start);
  const field = useRef<HTMLInputElement>(null);
  const w = words.value;
  useLayoutEffect(() => field.current?.focus(), []);
  useUnsaved(name !== start);
  const end = (isSaved: boolean) => {
    onEnd();
    if (isSaved) go({ ...route.value, key: base64Of(name) });
  };
  return (
    <section aria-labelledby="key">
      <div class="heading">
        <h2 id="key">{w.newKey}</h2>
      </div>
      <div class="key card">
        <label>
          {w.key}
          <input
            ref={field}
            autocapitalize="off"
            spellcheck={false}
            value={name}
            onInput={event => setName(event.currentTarget.value)}
          />
        </label>
        <Editor space={space} name={base64Of(name)} base={null} onEnd={end} />
      </div>
    </section>
  );
}

interface Draft {
  readonly format: 'text' | 'hex';
  readonly text: string;
}

/** A map stores compact JSON however it is typed, so its values are indented for editing. */
function draftOf(value: Base64, isMap: boolean): Draft {
  const bytes = bytesOf(value);
  const text = textOf(bytes);
  if (isMap) return { format: 'text', text: indentJson(text ?? '') ?? '' };
  return isPlainText(text)
    ? { format: 'text', text }
    : { format: 'hex', text: hexLines(bytes, false) };
}

function valueOfDraft({ format, text }: Draft): Base64 | null {
  const value = format === 'hex' ? parseHex(text) : text;
  return value === null ? null : base64Of(value);
}

interface EditorProps {
  readonly space: Space;
  readonly name: Base64;
  /** The version that is edited; null for a new key. */
  readonly base: KeyVersion | null;
  /** Whether the editor stays open at this fragment of the URL. By default it closes at any other. */
  staysAt?(fragment: URLSearchParams): boolean;
  onEnd(isSaved: boolean): void;
}

/** A save that was refused, because the key was not as expected. */
interface Conflict {
  readonly name: Base64;
  readonly kind: 'changed' | 'exists' | 'deleted';
  readonly current: KeyVersion | null;
}

function Editor({ space, name, base, staysAt, onEnd }: EditorProps): JSX.Element {
  const isMap = space.map !== undefined;
  const [draft, setDraft] = useState(() => draftOf(base?.value ?? '', isMap));
  const [found, setFound] = useState<Conflict | null>(null);
  const field = useRef<HTMLTextAreaElement>(null);
  const perform = useAction();
  const w = words.value;
  useLayoutEffect(() => field.current?.focus(), []);
  const value = valueOfDraft(draft);
  const [opened] = useState(value);
  useUnsaved(value !== opened, staysAt);
  const conflict = found?.name === name ? found : null;

  const save = async (expected: KeyVersion | null) => {
    if (value === null) throw new CallError('BAD_REQUEST', w.notHex);
    try {
      await act('put', { ...space, key: name, value, tag: expected?.tag ?? null });
    } catch (error) {
      if ((error as CallError).code !== 'CONFLICT') throw error;
      const { current } = await read('key', { ...space, key: name });
      const kind = current === null ? 'deleted' : base === null ? 'exists' : 'changed';
      setFound({ name, kind, current });
      return null;
    }
    onEnd(true);
    return w.saved;
  };
  const convert = (format: Draft['format']) => {
    if (value === null) return announce(w.notHex, true);
    const converted =
      format === 'hex' ? { format, text: hexLines(bytesOf(value), false) } : draftOf(value, false);
    if (converted.format === format) setDraft(converted);
    else announce(w.notText, true);
  };

  return (
    <>
      {!isMap && (
        <FormatChoice formats={['text', 'hex']} chosen={draft.format} onChoose={convert} />
      )}
      <label>
        {isMap ? `${w.value} (JSON)` : w.value}
        <textarea
          ref={field}
          rows={10}
          spellcheck={false}
          autocapitalize="off"
          value={draft.text}
          onInput={event => setDraft({ ...draft, text: event.currentTarget.value })}
        />
      </label>
      {conflict !== null && (
        <>
          <p class="notice" role="alert">
            {w.conflict[conflict.kind]}
          </p>
          {conflict.current !== null && (
            <Difference before={conflict.current.value} after={value ?? ''} />
          )}
        </>
      )}
      <div class="buttons">
        {conflict === null && (
          <button
            key="save"
            type="button"
            class="primary"
            onClick={() => perform(() => save(base))}
          >
            {w.save}
          </button>
        )}
        <button key="discard" type="button" onClick={droppingEdits(() => onEnd(false))}>
          {w.discard}
        </button>
        {conflict !== null && (
          <button
            key="overwrite"
            type="button"
            class="danger"
            onClick={() => perform(() => save(conflict.current))}
          >
            {conflict.current === null ? w.recreate : w.overwrite}
          </button>
        )}
      </div>
    </>
  );
}
