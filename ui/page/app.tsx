import { Clients } from './clients.tsx';
import { Controls } from './controls.tsx';
import { Fidelity } from './fidelity.tsx';
import { Happened } from './happened.tsx';
import { History } from './history.tsx';
import { Lanes } from './lanes.tsx';
import { LessonPanel } from './lesson-panel.tsx';
import { LineReading } from './line-reading.tsx';
import { Logs } from './logs.tsx';
import { Menu } from './menu.tsx';
import { choose } from './moves.ts';
import { visit } from './opening.ts';
import { Properties } from './properties.tsx';
import { Ring } from './ring.tsx';
import { share } from './show.ts';
import {
  behindArticle,
  closeMenu,
  isArticle,
  isLabRun,
  isMenuOpen,
  isNarrow,
  isUnread,
  language,
  lesson,
  lessonWords,
  notice,
  openMenu,
  problem,
  shown,
  speak,
  words,
} from './store.ts';
import { Text } from './text.tsx';
import { switchTheme } from './theme.ts';
import { WhatIf } from './what-if.tsx';

export function App() {
  const { ui } = words.value;
  const isText = isArticle(lesson.value);
  return (
    <>
      <Header />
      {isMenuOpen.value && <Menu />}
      <main>
        {problem.value !== null && (
          <p class="problem" role="alert">
            {shown.value === null && `${ui.failed}: `}
            <Text>{problem.value}</Text>
          </p>
        )}
        {shown.value === null ? (
          <p class="loading">{ui.loading}</p>
        ) : lesson.value === 'figure-3' ? (
          <Properties />
        ) : isText ? (
          <Fidelity />
        ) : (
          <Page />
        )}
      </main>
      <footer>
        <p class="notice" role="status">
          <Text>{notice.value}</Text>
        </p>
        {shown.value !== null && !isText && !isUnread.value && <Controls />}
        {isText && <WayBack />}
      </footer>
    </>
  );
}

function WayBack() {
  const { ui, lessons } = words.value;
  const id = behindArticle.value;
  if (id === null) return null;
  return (
    <div class="controls">
      <button type="button" onClick={() => visit(id)}>
        ← {ui.toRun} {lessons[id]?.title}
      </button>
    </div>
  );
}

function Header() {
  const { ui } = words.value;
  const other = language.value === 'en' ? 'zh' : 'en';
  return (
    <header>
      <p class="brand">
        <strong>{ui.title}</strong> <span>{ui.subtitle}</span>
      </p>
      <nav>
        <button
          type="button"
          aria-expanded={isMenuOpen.value}
          onClick={isMenuOpen.value ? closeMenu : openMenu}
        >
          {ui.lessons}
        </button>
        <button type="button" onClick={share}>
          {ui.share}
        </button>
        <button type="button" lang={other === 'zh' ? 'zh-Hans' : 'en'} onClick={() => speak(other)}>
          {ui.language}
        </button>
        <button type="button" onClick={switchTheme} aria-label={ui.theme} title={ui.theme}>
          ◐
        </button>
      </nav>
    </header>
  );
}

function Page() {
  return (
    <div class="page">
      <div class="words">
        <LessonPanel />
      </div>
      {!isUnread.value && <Stage />}
      {lesson.value === 'own' && !isLabRun.value && <LineReading />}
    </div>
  );
}

function Stage() {
  return (
    <>
      <div class="stage">
        <Branches />
        <History />
        <div class="picture">
          <Ring />
          <Logs />
          {!isNarrow.value && <Clients />}
        </div>
        <Lanes />
      </div>
      <Happened />
      {!shown.value!.isRecording && <WhatIf />}
    </>
  );
}

/** The runs that began where somebody changed the past, or started a new cluster. */
function Branches() {
  const { branches, branch } = shown.value!;
  const { ui } = words.value;
  const isScripted = lessonWords.value.scenes.length > 1;
  if (branches.length < 2) return null;
  return (
    <fieldset class="branches">
      <legend>{ui.paths}</legend>
      {branches.map(({ from }, i) => (
        <button
          type="button"
          key={`${i}/${from}`}
          aria-pressed={i === branch}
          onClick={() => choose(i)}
        >
          {!isScripted ? `${ui.run} ${i + 1}` : i === 0 ? ui.lessonPath : `${ui.yours} ${i}`}
        </button>
      ))}
    </fieldset>
  );
}
