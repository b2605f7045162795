// The data page: a server's keys or a service's maps, folder by folder, with the changes below the open folder.

import type { JSX } from 'preact';
import { useRef, useState } from 'preact/hooks';
import type { Base64, ChangeRow, Session } from '../../src/shared/console/api.ts';
import { type CallError, read, usePoll, useRepeat } from './api.ts';
import { base64Of, bytesOf, display, keyText, textOf, visible } from './bytes.ts';
import { KeyPanel, NewKey } from './key.tsx';
import { clockTime, size, words } from './language.ts';
import { Answer, errorText } from './parts.tsx';
import { go, href, type Route, route } from './route.ts';
import { droppingEdits } from './unsaved.ts';

const LIST_MS = 3000;
const CHANGES_MAX = 50;
const SLASH = 47;

/** The argument that names the map, which a server has none of. */
export type Space = { readonly map?: string };

export function DataPage({ session }: { readonly session: Session }): JSX.Element {
  const { map, prefix = '', key } = route.value;
  const [creatingAt, setCreatingAt] = useState<Route | null>(null);
  const w = words.value;
  if (session.kind === 'library' && map === undefined) return <Maps />;
  const space = session.kind === 'library' ? { map: map! } : {};
  const isCreating = creatingAt === route.value;
  const start = textOf(bytesOf(prefix)) ?? '';
  return (
    <div class={`data ${key !== undefined || isCreating ? 'has-key' : ''}`}>
      <section aria-labelledby="keys" class="browser">
        <div class="heading">
          <h2 id="keys">{w.keys}</h2>
          {session.canAct && (
            <button
              type="button"
              onClick={isCreating ? undefined : droppingEdits(() => setCreatingAt(route.value))}
            >
              {w.newKey}
            </button>
          )}
        </div>
        <div class="card">
          <Search key={`${map} ${prefix}`} start={start} />
          <Path space={space} prefix={prefix} />
          <Keys space={space} prefix={prefix} />
        </div>
      </section>
      <div class="details">
        {isCreating ? (
          <NewKey space={space} start={start} onEnd={() => setCreatingAt(null)} />
        ) : (
          key !== undefined && (
            <KeyPanel key={`${map} ${key}`} space={space} name={key} session={session} />
          )
        )}
        <Changes key={`${map} ${prefix}`} space={space} prefix={prefix} />
      </div>
    </div>
  );
}

function Maps(): JSX.Element {
  const w = words.value;
  return (
    <section aria-labelledby="maps">
      <h2 id="maps">{w.maps}</h2>
      <Answer of={usePoll('maps', {}, LIST_MS)}>
        {({ rows }) =>
          rows.length === 0 ? (
            <p class="empty">{w.noMaps}</p>
          ) : (
            <ul class="keys card">
              {rows.map(({ name, keys }) => (
                <li key={name}>
                  <a class="folder" href={href({ tab: 'data', map: name })}>
                    <span>{visible(name)}</span>
                    <span class="soft small">{w.keyCount(keys)}</span>
                  </a>
                </li>
              ))}
            </ul>
          )
        }
      </Answer>
    </section>
  );
}

function Search({ start }: { readonly start: string }): JSX.Element {
  const [text, setText] = useState(start);
  const w = words.value;
  const submit = (event: SubmitEvent) => {
    event.preventDefault();
    go({ tab: 'data', map: route.value.map, prefix: base64Of(text), flat: text ? '1' : undefined });
  };
  return (
    <form class="search" role="search" onSubmit={submit}>
      <input
        type="search"
        aria-label={w.searchLabel}
        placeholder={w.searchLabel}
        autocapitalize="off"
        spellcheck={false}
        value={text}
        onInput={event => setText(event.currentTarget.value)}
      />
      <button type="submit">{w.search}</button>
    </form>
  );
}

function Path({ space, prefix }: { readonly space: Space; readonly prefix: Base64 }): JSX.Element {
  const w = words.value;
  const bytes = bytesOf(prefix);
  const ends = route.value.flat
    ? []
    : [...bytes.keys()].filter(i => bytes[i] === SLASH).map(i => i + 1);
  const root = { tab: 'data', ...space };
  return (
    <nav class="path" aria-label={w.path}>
      {space.map !== undefined && <a href={href({ tab: 'data' })}>{w.maps}</a>}
      <a href={href(root)}>{space.map === undefined ? w.allKeys : visible(space.map)}</a>
      {ends.map((end, i) => (
        <a key={end} href={href({ ...root, prefix: base64Of(bytes.subarray(0, end)) })}>
          {display(bytes.subarray(ends[i - 1] ?? 0, end))}
        </a>
      ))}
      {route.value.flat && <span>{w.startsWith(keyText(prefix))}</span>}
    </nav>
  );
}

function Keys({ space, prefix }: { readonly space: Space; readonly prefix: Base64 }): JSX.Element {
  const here = route.value;
  const flat = here.flat !== undefined;
  const page = usePoll(
    'keys',
    { ...space, prefix, flat, ...(here.after && { after: here.after }) },
    LIST_MS,
  );
  const w = words.value;
  const skipped = flat ? 0 : bytesOf(prefix).length;
  return (
    <Answer of={page}>
      {({ rows, next }) => (
        <>
          {rows.length === 0 && <p class="empty">{w.noKeys}</p>}
          <ul class="keys">
            {rows.map(({ key, isFolder, valueBytes }) => (
              <li key={`${isFolder} ${key}`}>
                <a
                  class={isFolder ? 'folder' : ''}
                  href={href(isFolder ? { tab: 'data', ...space, prefix: key } : { ...here, key })}
                  aria-current={!isFolder && key === here.key}
                >
                  <span>{keyText(key, skipped) || keyText(key) || '""'}</span>
                  <span class="soft small">{isFolder ? w.folder : size(valueBytes ?? 0)}</span>
                </a>
              </li>
            ))}
          </ul>
          <p class="buttons paging">
            {here.after && <a href={href({ ...here, after: undefined })}>{w.firstPage}</a>}
            {next !== null && <a href={href({ ...here, after: next })}>{w.nextPage}</a>}
          </p>
        </>
      )}
    </Answer>
  );
}

/** A change with the time at which the page got it, or a gap. */
type Entry = { readonly id: number; readonly at: number; readonly change: ChangeRow | null };

function Changes({
  space,
  prefix,
}: {
  readonly space: Space;
  readonly prefix: Base64;
}): JSX.Element {
  const [entries, setEntries] = useState<readonly Entry[]>([]);
  const [isPaused, setPaused] = useState(false);
  const [error, setError] = useState<CallError | null>(null);
  const position = useRef<{ cursor?: number }>({});
  const serial = useRef(0);
  const w = words.value;
  useRepeat(String(isPaused), 1000, async isCurrent => {
    if (isPaused) return;
    // After an error, the next attempt continues from the same cursor.
    const page = await read('changes', { ...space, prefix, ...position.current }).catch(setError);
    if (page === undefined || !isCurrent()) return;
    setError(null);
    position.current = { cursor: page.cursor };
    const added = [...(page.hasGap ? [null] : []), ...page.rows].slice(-CHANGES_MAX);
    const newest = added
      .map(change => ({ id: serial.current++, at: Date.now(), change }))
      .reverse();
    if (newest.length > 0) setEntries(old => [...newest, ...old].slice(0, CHANGES_MAX));
  });
  return (
    <section aria-labelledby="changes">
      <div class="heading">
        <h2 id="changes">{w.liveChanges}</h2>
        <button type="button" onClick={() => setPaused(!isPaused)}>
          {isPaused ? w.resume : w.pause}
        </button>
      </div>
      {error !== null && error.code !== 'NO_ANSWER' && <p class="notice">{errorText(error)}</p>}
      {entries.length === 0 ? (
        <p class="empty">{w.noChanges}</p>
      ) : (
        <ol class="changes card">
          {entries.map(({ id, at, change }) => (
            <li key={id}>
              <span class="soft small">{clockTime(at)}</span>
              {change === null ? <span class="soft">{w.gap}</span> : <Change change={change} />}
            </li>
          ))}
        </ol>
      )}
    </section>
  );
}

function Change({ change: { key, value } }: { readonly change: ChangeRow }): JSX.Element {
  return (
    <>
      <a href={href({ ...route.value, key })}>{keyText(key) || '""'}</a>
      {value === null ? (
        <span class="bad">{words.value.wasDeleted}</span>
      ) : (
        <code>{display(bytesOf(value), false, true)}</code>
      )}
    </>
  );
}
