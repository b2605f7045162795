// The operator's messages about replaced data and about members in other clusters (docs/operate/startup.md).

import { type Explanation, explain } from '../../base/advice/advice.ts';
import { DIVERGED_ADVICE } from '../../base/advice/stored-data.ts';
import type { Wording } from '../../base/advice/wording.ts';
import { escapeControls } from '../../base/escape.ts';
import { unreachable } from '../../engine/raft/assert.ts';
import type { NodeId } from '../../engine/raft/types.ts';
import type { LineageRecord } from '../../members/lineage.ts';
import type { Alarm } from '../../members/notices.ts';

export function explainSuperseded(
  prefix: string,
  successors: readonly LineageRecord[],
  words: Wording,
): Explanation {
  const clusters = successors.map(({ cluster }) => cluster);
  return explain(
    `${prefix}a restored or recovered cluster (${describeClusters(successors, words)}) has replaced this data, says the backup location, and each may have writes that the other lacks`,
    [
      { when: 'keepNewer', action: 'moveReplacedData' },
      { when: 'keepThisData', action: 'ignoreSuccessors', clusters },
    ],
    words,
  );
}

export function describeClusters(records: readonly LineageRecord[], words: Wording): string {
  const describe = ({ cluster, time, predecessors: [source] }: LineageRecord) =>
    words.clusterName(cluster) +
    (time === undefined ? '' : `, started ${new Date(time).toISOString()}`) +
    (source?.backup === undefined ? '' : `, from ${escapeControls(source.backup)}`);
  return records.map(describe).join('; ');
}

export function explainAlarm(alarm: Alarm, words: Wording): Explanation {
  switch (alarm.code) {
    case 'runsSuperseded':
      return explainSuperseded('this cluster serves although ', alarm.successors, words);
    case 'hasCopies':
      return explain(
        `a copy of this cluster (${describeClusters(alarm.others, words)}) was restored from the backup location while this one was running. Both can restart, but no backup is restored until you choose one of them`,
        [
          {
            when: 'keepThisData',
            action: 'ignoreSuccessors',
            clusters: alarm.others.map(one => one.cluster),
          },
        ],
        words,
      );
    case 'isCopy':
      return explain(
        `this cluster was restored from the backups of a cluster that was still running (${alarm.others.map(one => words.clusterName(one.cluster)).join(', ')}), and each may have writes that the other lacks`,
        [
          { when: 'rehearsal', action: 'markRehearsal' },
          {
            when: 'keepThisData',
            action: 'ignoreOriginals',
            clusters: alarm.others.map(one => one.cluster),
          },
        ],
        words,
      );
    case 'forked':
      return explainFork(alarm, words);
    case 'lineageUnrecorded':
      return explain(
        `the backup location has no record that this cluster replaces an older one, so the old data would serve again if it came back: ${alarm.problem.replace(/\.$/, '')}`,
        [{ action: 'makeBackupsWritable' }, { when: 'rehearsal', action: 'markRehearsal' }],
        words,
      );
    case 'membersElsewhere':
      return explain(
        `there are two clusters: the members at ${alarm.addresses.join(', ')} belong to another one, and each cluster may have writes that the other lacks`,
        [{ action: 'mergeClusters' }, { when: 'unrelated', action: 'separateClusters' }],
        words,
      );
    default:
      return unreachable(alarm);
  }
}

function explainFork(
  { history, isIgnored, rivals, forks }: Extract<Alarm, { code: 'forked' }>,
  words: Wording,
): Explanation {
  const describe = (id: number) => {
    const time = forks.find(({ cluster }) => cluster === id)?.time;
    const origin = time === undefined ? 'the earlier one' : `since ${new Date(time).toISOString()}`;
    return `${words.clusterName(id)} (${origin})`;
  };
  if (isIgnored)
    return explain(
      `this node has the history ${describe(history)}, which its settings ignore, so its backups would not be restored. To keep this data, remove the id in ${words.ignoreClusters([history])} from that setting, and restart the members one at a time`,
      [{ action: 'restoreOtherHistory' }],
      words,
    );
  return explain(
    `the backup location has several histories of this cluster, because its disks were cloned or rolled back. This node has the history ${describe(history)}, and may lack writes of ${rivals.map(describe).join(' and ')}. No backup is deleted or restored until you choose one; \`kontiki backup log\` shows their ranges. Keep the backups of the other histories, because those from before the fork are among them`,
    [
      { when: 'keepThisData', action: 'ignoreHistories', clusters: rivals },
      { action: 'restoreOtherHistory' },
    ],
    words,
  );
}

export function recoveredAgainText(peer: NodeId, words: Wording): string {
  return explain(
    `this member was recovered a second time, from an old copy of its data: ${words.nameOf(peer)} belongs to the cluster of the first recovery, whose leader has another history. This member has stopped and keeps its data`,
    DIVERGED_ADVICE,
    words,
  ).text;
}
