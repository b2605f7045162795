// The frame of the console: header, tabs, sign-in, and the cluster's state above every page.

import type { JSX } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import type { ClusterReport, Session } from '../../src/shared/console/api.ts';
import { switchTheme } from '../page/theme.ts';
import { act, type CallError, hasToken, type Polled, setToken, usePoll } from './api.ts';
import { ApplicationPage, applicationSentence } from './application.tsx';
import { visible } from './bytes.ts';
import { ClusterPage } from './cluster.tsx';
import { DataPage } from './data.tsx';
import { Schedules } from './jobs.tsx';
import { clockTime, language, relative, switchLanguage, words } from './language.ts';
import { Leases, Locks } from './locks.tsx';
import { Confirmation, errorText, Outcome } from './parts.tsx';
import { href, route } from './route.ts';
import { Steady } from './steady.tsx';
import { droppingEdits } from './unsaved.ts';
import type { Words } from './words/en.ts';

type Tab = keyof Words['tabs'];

const SESSION_MS = 10_000;
const MARKS = { healthy: '✓', degraded: '!', impaired: '!', unavailable: '✕', unknown: '?' };

function tabsOf({ kind, reads, hasApplication }: Session): Tab[] {
  if (hasApplication) return ['application', 'cluster'];
  if (kind === 'library') return ['jobs', 'cluster', 'data'];
  return ['cluster', 'data', ...(['locks', 'leases'] as const).filter(tab => reads.includes(tab))];
}

export function App(): JSX.Element {
  const cluster = usePoll('cluster', {});
  const { data: session, error } = usePoll('session', {}, cluster.error ? 1000 : SESSION_MS);
  const w = words.value;
  const tabs = session === null ? [] : tabsOf(session);
  const tab = tabs.find(one => one === route.value.tab) ?? tabs[0];
  const needsSignIn = session?.needsSignIn === true;
  const isRefused = cluster.error?.code === 'SIGN_IN_REQUIRED';
  const isOld = cluster.error !== null;
  const showsSignIn = needsSignIn && (isRefused || tab !== 'cluster');
  // After a token has expired, the page is only hidden, so that the same user gets an unsaved edit back.
  const user = useRef<string | null>(null);
  if (!needsSignIn || !hasToken()) user.current = session?.user ?? null;
  const hasPage = session !== null && (!showsSignIn || user.current !== null);
  return (
    <>
      <header>
        <p class="brand">
          <b>Kontiki</b> {w.console}
        </p>
        <nav aria-label={w.pages}>
          {tabs.map(one => (
            <a key={one} href={href({ tab: one })} aria-current={one === tab ? 'page' : undefined}>
              {w.tabs[one]}
            </a>
          ))}
        </nav>
        <Tools session={session} />
      </header>
      <main>
        {!isRefused && (
          <Steady holds={tab === 'application' && (cluster.data?.problems.length ?? 0) > 0}>
            <Summary cluster={cluster} isLarge={tab === 'cluster' || tab === 'application'} />
          </Steady>
        )}
        {cluster.error?.code === 'NO_ANSWER' && <OtherConsoles session={session} />}
        {session === null && error !== null && cluster.error === null && (
          <p class="notice">{errorText(error)}</p>
        )}
        {showsSignIn && <SignIn isAlone={isRefused} />}
        {hasPage && (
          <div key={user.current} class={`tab-content ${isOld ? 'old' : ''}`} hidden={showsSignIn}>
            <Page tab={tab!} session={session} report={cluster.data} isOld={isOld} />
          </div>
        )}
        <Outcome />
        <Confirmation />
      </main>
    </>
  );
}

function Page(props: {
  tab: Tab;
  session: Session;
  report: ClusterReport | null;
  /** The member no longer confirms the report. */
  isOld: boolean;
}): JSX.Element | null {
  const { tab, session, report, isOld } = props;
  switch (tab) {
    case 'application':
      return report && <ApplicationPage report={report} isOld={isOld} />;
    case 'jobs':
      return (
        <>
          <Schedules session={session} />
          <Locks />
        </>
      );
    case 'cluster':
      return (
        report && (
          <ClusterPage
            report={report}
            isOld={isOld}
            kind={session.hasApplication ? 'run' : session.kind}
          />
        )
      );
    case 'data':
      return <DataPage session={session} />;
    case 'locks':
      return <Locks />;
    case 'leases':
      return <Leases />;
  }
}

function OtherConsoles({ session }: { readonly session: Session | null }): JSX.Element | null {
  if (!session?.otherConsoles?.length) return null;
  return (
    <p class="other-consoles">
      {words.value.otherConsoles}
      {session.otherConsoles.map(({ member, url }) => (
        <a key={url} href={url + href(route.value)}>
          {visible(member)}
        </a>
      ))}
    </p>
  );
}

function Tools({ session }: { readonly session: Session | null }): JSX.Element {
  const w = words.value;
  return (
    <div class="tools">
      {session?.canAct === false && !session.needsSignIn && !session.hasApplication && (
        <span class="tag">{w.readOnly}</span>
      )}
      {session?.user && <span class="soft">{visible(session.user)}</span>}
      {session?.user && hasToken() && (
        <button type="button" onClick={droppingEdits(() => setToken(''))}>
          {w.signOut}
        </button>
      )}
      <button
        type="button"
        lang={language.value === 'zh' ? 'en' : 'zh-CN'}
        onClick={switchLanguage}
      >
        {w.otherLanguage}
      </button>
      <button type="button" aria-label={w.theme} title={w.theme} onClick={switchTheme}>
        ◐
      </button>
    </div>
  );
}

/** The health, except that a cluster which takes no writes stands out, and so does each problem of an application. */
function levelOf({ health, state, application, problems }: ClusterReport): keyof typeof MARKS {
  if (state === 'impaired' || state === 'unavailable') return state;
  return application && problems.length > 0 ? 'degraded' : health;
}

function sentenceOf(report: ClusterReport): string {
  const { application } = report;
  return visible(
    application ? applicationSentence(report, application) : words.value.sentence(report),
  );
}

function sourceOf({ members, self, term, lastBackupAt, now, application }: ClusterReport): string {
  const w = words.value;
  const name = visible(members.find(({ id }) => id === self)?.name ?? '');
  // The application's page has the time that can be restored, which is later than the last full backup.
  if (application) return w.application.seenBy(name);
  return `${w.seenBy(name, term)} · ${w.lastBackup(lastBackupAt ? relative(lastBackupAt, now) : null)}`;
}

function Summary(props: { cluster: Polled<ClusterReport>; isLarge: boolean }): JSX.Element {
  const { data: report, error, at } = props.cluster;
  const w = words.value;
  const state = error === null && report !== null ? levelOf(report) : 'unknown';
  const sentence = error ? errorText(error) : report ? sentenceOf(report) : w.loading;
  useEffect(() => {
    document.title = `${MARKS[state]} ${sentence} · Kontiki`;
  }, [state, sentence]);
  const problems = report?.problems ?? [];
  // The sentence of a degraded cluster only counts its voters, which may all be up.
  const cause = state === 'degraded' && !report?.application ? problems[0] : undefined;
  return (
    <div class={`summary ${error ? 'unavailable' : state} ${props.isLarge ? 'large' : ''}`}>
      <span class="mark" aria-hidden="true">
        {MARKS[state]}
      </span>
      <div>
        <h1 aria-live="polite">{sentence}</h1>
        {cause !== undefined && (
          <p>
            {w.cause} <code>{cause.name}</code>
          </p>
        )}
        {report !== null && (props.isLarge || error !== null) && (
          <p class="soft">{error ? w.lastKnown(clockTime(at)) : sourceOf(report)}</p>
        )}
      </div>
      {!props.isLarge && problems.length > 0 && (
        <a class={`tag ${problems[0]!.severity}`} href={href({ tab: 'cluster' })}>
          {w.problemCount(problems.reduce((sum, { count = 1 }) => sum + count, 0))}
        </a>
      )}
    </div>
  );
}

function SignIn({ isAlone }: { readonly isAlone: boolean }): JSX.Element {
  const [error, setError] = useState<CallError | null>(null);
  const w = words.value;
  const Title = isAlone ? 'h1' : 'h2';
  const submit = (event: SubmitEvent) => {
    event.preventDefault();
    const form = new FormData(event.currentTarget as HTMLFormElement);
    const name = String(form.get('name'));
    const password = String(form.get('password'));
    setError(null);
    act('sign-in', { name, password }).then(({ token }) => setToken(token), setError);
  };
  return (
    <form class="sign-in card" onSubmit={submit}>
      <Title>{w.signIn}</Title>
      <p class="soft">{w.signInHint}</p>
      <label>
        {w.userName}
        <input name="name" autocomplete="username" autocapitalize="off" required />
      </label>
      <label>
        {w.password}
        <input name="password" type="password" autocomplete="current-password" required />
      </label>
      <p role="alert" class="bad">
        {error && errorText(error)}
      </p>
      <button type="submit" class="primary">
        {w.signIn}
      </button>
    </form>
  );
}
