// The operator's messages for the notices of the members' core. `Wording` adapts them to options or to flags.

import { type Advice, type Explanation, explain } from '../../base/advice/advice.ts';
import type { Wording } from '../../base/advice/wording.ts';
import type { LogLevel } from '../../base/log.ts';
import { unreachable } from '../../engine/raft/assert.ts';
import type { NodeId } from '../../engine/raft/types.ts';
import type { Notice, SplitBrainNotice } from '../../members/notices.ts';
import { declaredText } from './auto-members-texts.ts';
import { describeClusters, explainAlarm } from './lineage-texts.ts';
import { describeBackup } from './restore-texts.ts';
import { explainWait, names } from './wait-texts.ts';

/** The advice of a wait or an alarm is left out, because `Membership.advice` has it for as long as it applies. */
type LogLine = [level: LogLevel, message: string, advice?: readonly Advice[]];

export function noticeText(notice: Notice, self: NodeId, words: Wording): LogLine {
  switch (notice.code) {
    case 'bootstrapping':
      return ['info', `bootstrapping a new cluster: ${names(notice.members, words)}`];
    case 'joined':
      return ['info', `this node has joined a cluster: ${names(notice.members, words)}`];
    case 'waiting':
      return ['warn', `waiting to join a cluster: ${explainWait(notice.wait, self, words).text}.`];
    case 'duplicateProcess':
      return errorLine(
        explain(
          `two processes claim to be ${words.nameOf(self)}. This one has closed its peer connections:`,
          [{ action: 'stopDuplicate' }],
        ),
      );
    case 'restoring':
      return [
        'warn',
        `all initial members (${names(notice.members, words)}) are empty: restoring ${notice.backup} as a new cluster. Later writes are lost.${notice.passedOver === undefined ? '' : ` A backup with a later date is not restored: ${describeBackup(notice.passedOver)}.`}`,
      ];
    case 'importing':
      return [
        'warn',
        `all initial members (${names(notice.members, words)}) are empty: importing ${notice.source} as a new cluster.`,
      ];
    case 'restoredAgain':
      return [
        'warn',
        `this data was just restored, and replaces the cluster (${describeClusters(notice.replaced, words)}). The same backup was restored with the same ${words.token} before, so never start the data directories of that attempt again: they have the same cluster id.`,
      ];
    case 'alarm':
      return ['error', `${explainAlarm(notice.alarm, words).text}.`];
    case 'bootstrappingAlone':
      return [
        'warn',
        `this member is empty and declares only itself, so it starts a new, empty cluster. It would do the same after losing its volume: once it holds data, set ${words.refuseEmpty} to prevent that.`,
      ];
    case 'noBackup':
      return [
        'warn',
        `the backup location holds no backup, or only those of ignored clusters, so this new cluster restores nothing. Once it holds data, set ${words.refuseEmpty} to prevent that.`,
      ];
    case 'upgradeHeld':
      return [
        'warn',
        `the upgrade is not finished: the cluster stays in format ${notice.formats} because of finishUpgrade: false on ${names(notice.nodes, words)}. Deploy without that option once you need no rollback.`,
      ];
    case 'upgradeWaits':
      return [
        'info',
        `the upgrade is not finished: the cluster stays in format ${notice.formats} while these run an older release or are out of reach: ${names(notice.nodes, words)}.`,
      ];
    case 'finishingUpgrade':
      return [
        'info',
        `finishing the upgrade: the cluster switches to format ${notice.formats}, which older releases can't read.`,
      ];
    case 'addingDeclared':
    case 'addingRetired':
    case 'removingUndeclared':
      return declaredText(notice, words);
    case 'clusterLost':
      return ['error', clusterLost(notice.members, words)];
    case 'worksElsewhere':
      return errorLine(worksElsewhere(notice.peer, words));
    case 'recoveredClusterRuns':
    case 'oldClusterRuns':
    case 'recoveredTwice':
      return errorLine(twoClusters(notice, words));
    default:
      return unreachable(notice);
  }
}

function errorLine({ text, advice }: Explanation): LogLine {
  return ['error', `${text}.`, advice];
}

function clusterLost(members: readonly NodeId[], words: Wording): string {
  return (
    `the data of the cluster of ${names(members, words)} is lost: one member after the other came back with an ` +
    'empty disk, the next one before the last one had caught up. This is a new cluster, and it is empty. Restart a ' +
    'member only when the one before is ready.'
  );
}

function worksElsewhere(node: NodeId, words: Wording): Explanation {
  return explain(
    `there are two clusters, and both accept writes: this one, made by ${words.recovery}, expects ${words.nameOf(node)} back, which works in the other`,
    [
      { when: 'otherIsOld', action: 'chooseCluster' },
      { when: 'unrelated', action: 'removeFromThis', node },
    ],
    words,
  );
}

type KnownSplit = Exclude<SplitBrainNotice, { code: 'worksElsewhere' }>;

function twoClusters(notice: KnownSplit, words: Wording): Explanation {
  return explain(
    `there are two clusters with the same past, and both accept writes: ${describeSplit(notice, words)}`,
    [{ action: 'chooseCluster' }],
  );
}

function describeSplit(notice: KnownSplit, { nameOf, recovery }: Wording): string {
  if (notice.code === 'recoveredTwice') {
    return `${recovery} made both, and ${nameOf(notice.peer)} is in the other one`;
  }
  const which =
    notice.code === 'oldClusterRuns' ? `${nameOf(notice.peer)} is a member of` : 'this one is';
  return (
    `the data of ${nameOf(notice.source)} was turned into a new one by ${recovery}, while the old one has a ` +
    `leader (${which} the old one)`
  );
}
