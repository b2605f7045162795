// What stands beside the picture instead of questions: rules to take out, a log to read, the verdict on a
// seed of the simulator.

import { BROKEN_RULES, type BrokenGroup, type BrokenRule } from '../broken.ts';
import { Finding } from './finding.tsx';
import { breakRule, clearLog, dropLog, editLog, readLog } from './opening.ts';
import { ownLog } from './own-log.ts';
import { SandboxSettings } from './sandbox.tsx';
import { isLabRun, lesson, news, shown, words } from './store.ts';
import { Text } from './text.tsx';
import { TakenOut } from './verdict.tsx';

export function Tool() {
  switch (lesson.value) {
    case 'break':
      return <Rules />;
    case 'own':
      return <OwnLog />;
    case 'sim':
      return <Seed />;
    case 'sandbox':
      return <SandboxSettings />;
    default:
      return null;
  }
}

function Rules() {
  const { ui, said } = words.value;
  const told = news.value;
  const isTold = told?.kind === 'rule' || told?.kind === 'waiting';
  // A run opened from a link must also show that this is not the production core.
  const chosen = isTold ? told.rule : shown.value!.run.settings.broken;
  return (
    <fieldset class="tool">
      <legend>{ui.break}</legend>
      <p class="why" role="status">
        {told?.kind === 'rule' && told.found === null && <TakenOut rule={told.rule} />}
        {told?.kind === 'waiting' && ui.searching}
        {told?.kind === 'rule' &&
          (told.found === null ? ui.notFound : said.found(told.found.step, told.found.runs))}
      </p>
      {Object.entries(BROKEN_RULES).map(([group, rules], i) => (
        <RuleGroup
          key={group}
          group={group as BrokenGroup}
          rules={Object.keys(rules) as BrokenRule[]}
          chosen={chosen}
          isFirst={i === 0}
        />
      ))}
    </fieldset>
  );
}

interface GroupParts {
  readonly group: BrokenGroup;
  readonly rules: readonly BrokenRule[];
  readonly chosen: string | null;
  readonly isFirst: boolean;
}

function RuleGroup({ group, rules, chosen, isFirst }: GroupParts) {
  const { broken, brokenGroups } = words.value;
  const isOpen = chosen === null ? isFirst : rules.some(rule => rule === chosen);
  return (
    <details open={isOpen}>
      <summary>
        <Text>{brokenGroups[group]}</Text>
      </summary>
      <div class="answers">
        {rules.map(rule => (
          <button
            type="button"
            key={rule}
            aria-pressed={rule === chosen}
            disabled={news.value?.kind === 'waiting'}
            onClick={() => breakRule(rule)}
          >
            <Text>{broken[rule]}</Text>
          </button>
        ))}
      </div>
    </details>
  );
}

function OwnLog() {
  const { ui } = words.value;
  return (
    <form
      class="tool"
      onSubmit={event => {
        event.preventDefault();
        void readLog();
      }}
    >
      <Finding />
      <label>
        {ui.logFile}{' '}
        <input
          type="file"
          onChange={({ currentTarget: { files } }) => {
            if (files?.[0] !== undefined) void dropLog(files[0]);
          }}
          onClick={({ currentTarget }) => {
            // Otherwise the same file could not be chosen again.
            currentTarget.value = '';
          }}
        />
      </label>
      {!isLabRun.value && <LogField />}
      <button type="button" onClick={clearLog}>
        {ui.clearLog}
      </button>
    </form>
  );
}

function LogField() {
  const { ui } = words.value;
  const { text, file, pattern } = ownLog.value;
  return (
    <>
      <textarea
        rows={9}
        aria-label={ui.logFile}
        spellcheck={false}
        onBeforeInput={({ currentTarget }) => {
          if (file === null) return;
          // The field has only the beginning of the file, so an edit replaces all of it.
          currentTarget.value = '';
          clearLog();
        }}
        value={text}
        onInput={event => editLog({ text: event.currentTarget.value })}
      />
      {file !== null && <p>{ui.fileBegins}</p>}
      <button type="submit">{ui.readLog}</button>
      <details open={pattern !== ''}>
        <summary class="help">{ui.pattern}</summary>
        <input
          aria-label={ui.pattern}
          type="text"
          value={pattern}
          title={ui.patternHelp}
          placeholder={PATTERN}
          onInput={event => editLog({ pattern: event.currentTarget.value })}
        />
        <p class="help">{ui.patternHelp}</p>
      </details>
    </>
  );
}

const PATTERN = '^(?<time>\\d+) \\[(?<server>\\d+)\\] T(?<term>\\d+) (?<role>\\w+)';

function Seed() {
  const { ui } = words.value;
  if (news.value?.kind !== 'seed') return null;
  const { seed, verdict } = news.value;
  const { violation, faults, hash } = verdict;
  return (
    <section class="tool">
      <p class={violation === null ? 'sound' : 'broken'}>
        {violation === null ? ui.soundRun : `${violation.property}: ${violation.message}`}
      </p>
      <p>
        <code>kontiki sim --seed {seed}</code> · <code>{hash}</code>
      </p>
      {faults.length > 0 && <h2>{ui.faults}</h2>}
      <ol>
        {faults.slice(-FAULTS_SHOWN).map(fault => (
          <li key={fault} lang="en">
            {fault}
          </li>
        ))}
      </ol>
    </section>
  );
}

const FAULTS_SHOWN = 12;
