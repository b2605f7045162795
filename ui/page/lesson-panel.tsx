import { choose, go } from './moves.ts';
import { visit } from './opening.ts';
import { actText } from './sentences.ts';
import {
  answer,
  chosenAnswer,
  followingLesson,
  gap,
  isOffScript,
  lessonWords,
  nameOf,
  scene,
  sceneWords,
  shown,
  words,
} from './store.ts';
import { Text } from './text.tsx';
import { Tool } from './tools.tsx';
import { Verdict } from './verdict.tsx';

export function LessonPanel() {
  const { said } = words.value;
  const { title, goal } = lessonWords.value;
  // On a phone, the opening text stands above the picture, and the later ones below it.
  const isOpening = scene.value === 0 && !isOffScript.value;
  const say = <Text>{isOffScript.value ? ownRun() : sceneWords.value.say}</Text>;
  return (
    <article class="lesson">
      <h1 tabIndex={-1}>{title}</h1>
      <p class="goal">
        <Text>{said.goal(goal)}</Text>
      </p>
      <Stops />
      {isOpening && <p class="say">{say}</p>}
      <div class="told">
        <div aria-live="polite">{!isOpening && <p class="say">{say}</p>}</div>
        <Verdict />
        {!isOffScript.value && <Ask />}
        <WayOn />
      </div>
      <Tool />
    </article>
  );
}

/** One dot a stop: how far one is, and a way to go there. */
function Stops() {
  const { stops } = shown.value!;
  const { ui } = words.value;
  if (stops.length < 2) return null;
  return (
    <ol class="stops">
      {stops.map((stop, i) => (
        <li key={`${i}/${stop}`}>
          <button
            type="button"
            class={i <= scene.value ? 'reached' : ''}
            aria-current={i === scene.value ? 'step' : undefined}
            aria-label={`${ui.stop} ${i + 1} / ${stops.length}`}
            onClick={() => go(stop)}
          />
        </li>
      ))}
    </ol>
  );
}

function Ask() {
  const { ask } = sceneWords.value;
  const { ui } = words.value;
  if (ask === undefined) return null;
  const chosen = chosenAnswer.value;
  return (
    <fieldset class="ask">
      <legend>
        <Text>{ask.text}</Text>
      </legend>
      <div class="answers">
        {ask.answers.map((text, i) => (
          <button
            type="button"
            key={text}
            class={
              chosen === undefined
                ? ''
                : i === ask.right
                  ? 'right'
                  : i === chosen
                    ? 'wrong'
                    : 'other'
            }
            aria-pressed={chosen === i}
            onClick={() => answer(i)}
          >
            <Text>{text}</Text>
          </button>
        ))}
      </div>
      <p class="why" aria-live="polite">
        {chosen !== undefined && (
          <>
            <strong>{chosen === ask.right ? ui.right : ui.notQuite}</strong>
            {gap}
            <Text>{ask.why}</Text>
          </>
        )}
      </p>
    </fieldset>
  );
}

/** What the person has done last, and how the cluster stands now. */
function ownRun(): string {
  const { ui, said } = words.value;
  const { frame, run } = shown.value!;
  const last = run.acts.findLast(({ after }) => after < frame.n);
  const leaders = frame.servers.filter(({ up, role }) => up && role === 'leader');
  const down = frame.servers.filter(({ up }) => !up).map(({ id }) => nameOf(id));
  return [
    ui.ownRun,
    last?.after === frame.n - 1 && actText(last.act),
    leaders.length === 0 && ui.noLeader,
    ...leaders.map(({ id, term, commit }) => said.leads(nameOf(id), term, commit)),
    down.length > 0 && said.areDown(down.join(', ')),
  ]
    .filter(Boolean)
    .join(gap.value);
}

function WayOn() {
  const { lessons, ui } = words.value;
  const following = followingLesson.value;
  if (isOffScript.value) {
    const stop = shown.value!.stops.at(-1)!;
    return (
      <button type="button" class="next-lesson" onClick={() => choose(0, stop)}>
        {ui.toLesson}
      </button>
    );
  }
  if (following === undefined) return null;
  return (
    <button type="button" class="next-lesson" onClick={() => visit(following)}>
      {ui.nextLesson}: {lessons[following]?.title}
    </button>
  );
}
