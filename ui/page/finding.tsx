// The verdict on a log: broken and why, sound, or what is missing to say either.

import type { Misstep } from '../engine/causes.ts';
import type { LogFinding } from '../engine/log-file.ts';
import { shareRead } from './engine.ts';
import { go } from './moves.ts';
import { gap, hasGaps, news, words } from './store.ts';
import { Text } from './text.tsx';

const PRINT =
  'log.Printf("S%d term=%d role=%s vote=%d log=%+v commit=%d", rf.me, rf.currentTerm, rf.role, rf.votedFor, rf.log, rf.commitIndex)';

export function Finding() {
  const { ui, said, remark } = words.value;
  const told = news.value;
  if (told?.kind === 'reading') {
    return (
      <p>
        <span role="status">{ui.reading}</span>{' '}
        <progress value={shareRead.value} aria-label={ui.reading} />
      </p>
    );
  }
  if (told?.kind !== 'log') return <Advice />;
  const { servers, steps, broken, cause, readTo } = told.finding;
  return (
    <div class={broken !== null ? 'broken' : hasGaps.value ? 'unsure' : 'sound'} role="status">
      {!told.isLabRun && said.logRead(servers, steps) + gap.value}
      {readTo !== null && said.logCut(readTo) + gap.value}
      {broken === null && (hasGaps.value ? ui.notBroken : ui.soundLog)}
      {broken !== null && (
        <button type="button" onClick={() => go(broken.step)}>
          {told.isLabRun ? ui.labFailed : `${ui.brokenLog} ${broken.line}:`} {remark(broken.text)}
        </button>
      )}
      {cause !== null && <Cause cause={cause} didHarm={broken !== null} />}
      {hasGaps.value && <Gaps {...told.finding} />}
    </div>
  );
}

function Cause({ cause, didHarm }: { cause: Misstep; didHarm: boolean }) {
  const { log } = words.value;
  return (
    <button type="button" onClick={() => go(cause.step)}>
      {log.cause(cause.line, didHarm)}
      {log.missteps[cause.kind](cause)}
    </button>
  );
}

function Gaps({ failed, unread, unclear, lacking, untold, unseen, unled, unshown }: LogFinding) {
  const { said, log } = words.value;
  // Where no line tells any log, or only its end, that is said once.
  const hasLogs = !untold.includes('log') && lacking === null;
  const gaps = [
    failed !== null && log.failed(failed.line, failed.text),
    unread !== null && said.unread(unread.line, unread.text),
    unclear !== null && log.unclear(unclear.line, unclear.text),
    lacking !== null && said.lacking(lacking.line, lacking.server),
    untold.length > 0 && said.untold(untold.join('`, `')),
    hasLogs && unseen.length > 0 && said.unseen(unseen.join(', ')),
    hasLogs && unshown !== null && log.unshown(unshown.server, unshown.index),
    unled !== null && log.unled(unled),
  ].filter(text => text !== false);
  return (
    <>
      {gaps.map(text => (
        <p class="help" key={text}>
          <Text>{text}</Text>
        </p>
      ))}
      {gaps.length > Number(failed !== null) && <Advice />}
    </>
  );
}

function Advice() {
  return (
    <p class="help">
      {words.value.log.print} <code>{PRINT}</code>
    </p>
  );
}
