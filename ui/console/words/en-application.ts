import type {
  ApplicationStart,
  ClusterReport,
  ProblemName,
} from '../../../src/shared/console/api.ts';

/** They follow "The application serves, but". */
const CAUSES: Partial<Record<ProblemName, string>> = {
  MEMBER_UNREACHABLE: 'a node does not answer',
  APPLICATION_CRASHING: 'it keeps crashing',
  RELEASE_FAILED: 'a new release has failed',
  ROLLOUT_UNFINISHED: 'a rollout is not finished',
  BACKUP_FAILING: 'its backups fail or have lost data',
  FILE_SLOWS_ANSWERS: 'one file slows its answers',
  WRITE_UNREPORTED: 'a write was found late',
  FOLDER_CHECK_SLOW: 'the check of its open files slows its answers',
  FILE_OUTSIDE_FOLDER: 'it writes outside its folder',
  FOLDER_EMPTY: 'its folder is empty',
  FOLDER_PATHS_DIFFER: "its folder's path differs between the nodes",
  FOLDER_PATH_STORED: "it has stored one node's path",
  LINK_LEAVES_FOLDER: 'a link leads out of its folder',
  COPY_NOT_READY: "a standby's copy is not ready",
  DISK_NEARLY_FULL: 'a disk is nearly full',
};

const named = (release: string) => (release === '' ? 'the application' : `release ${release}`);

export const enApplication = {
  serves: ({ problems, canLose }: ClusterReport) =>
    problems[0] !== undefined
      ? `The application serves, but ${CAUSES[problems[0].name] ?? 'the cluster has a problem'}.`
      : canLose === 0
        ? 'Healthy: the application serves, but no node may fail.'
        : `Healthy: the application serves, and ${canLose} ${canLose === 1 ? 'node' : 'nodes'} may fail.`,
  noSpare: ' No other node may fail.',
  down: ({ release }: Partial<ApplicationStart>) =>
    release === undefined
      ? 'Requests wait: the application serves on no node.'
      : `Requests wait while ${named(release)} starts.`,
  noQuorum: (up: number, all: number) =>
    `The application is down: only ${up} of ${all} nodes can be reached from here.`,
  waitHere: 'Wait for replication on this node',
  seenBy: (name: string) => `Seen by ${name}`,

  title: 'Application',
  active: 'Serves on',
  none: 'no node',
  release: 'Release',
  lastRelease: 'Release that served last',
  since: 'Since',
  backups: 'Backed up until',
  noLocation: 'no backups',
  setLocation: 'Give all nodes KONTIKI_BACKUP.',
  noBackupYet: 'no backup yet',
  backupFollows: 'This time follows each write within seconds.',
  backupFails: 'Backups fail or have lost data. See the problem above.',
  noTime: 'no time can be restored',
  unknown: 'not known',
  waitsForPeers: 'This node waits for its peers.',

  starting: (release: string, node: string, time: string) =>
    `Starting ${named(release)} on ${node}, for ${time}`,
  steps: {
    preparing: 'The node prepares the data. The command has not started yet.',
    waiting: 'The command runs, and --ready has not answered yet.',
    replicating: 'It is ready, and the changes of its start are being replicated.',
  },
  readyAnswers: (status: number) => `--ready answers ${status}, and the start needs 2xx.`,
  startLimit: (time: string) =>
    `Unless it is ready within ${time} (--start-timeout), the start fails.`,
  endStart: (node: string, release: string) =>
    `To end the wait now, restart ${node} with release ${release}. That release then serves again, on unchanged data.`,
  output: "The application's last output",
  noOutput: 'No output of the application is known.',
  outputGone: "The output is no longer in the nodes' memory. That node's log has it.",

  nodes: 'Nodes',
  roles: {
    active: 'active',
    starting: 'starts the application',
    stopping: 'stops the application',
    standby: 'standby',
    unreachable: 'does not answer',
  },
  thisNode: 'this node',
  ready: 'Ready',
  yes: 'yes',
  no: 'no',
  unready: {
    cluster: 'its node has a problem',
    stopping: 'it stops',
    port: "it can't reach the active node",
    untried: 'its release has not served yet',
    failed: 'its release has failed',
  },
  otherRelease: 'not the serving one',
  room: 'Free disk',
  lacksRoom: 'too little to take over',
  move: 'To move the application, as before maintenance:',

  failures: 'Failures',
  noFailures: 'No start has failed, and the application has not ended by itself.',
  failuresOf: (release: string, n: number) =>
    `${release === '' ? 'The application' : `Release ${release}`}: ${n.toLocaleString('en')} ${n === 1 ? 'failure' : 'failures'}`,
  servesNow: 'serves now',
  lastFailure: (when: string, node: string) => `Last: ${when}, on ${node}.`,
  failedStart: 'Its start failed, and changed no data.',
  failedRun: 'It had served, and then ended.',

  traffic: 'Traffic in the last minute',
  requests: 'Requests',
  held: 'Held requests',
  waiting: (n: string) => `${n} waiting now`,
  unanswered: 'Refused or failed',
  byStatus: (refused: string, failed: string) => `${refused} with 503, ${failed} with 502`,
  wait: 'Wait for replication',
  perAnswer: 'mean for each answer',
  batches: 'Replicated batches',
  ofWrites: "of the application's writes",
  paths: 'Files that were replicated most',
  withoutDatabases: 'SQLite databases are not listed here, but count in the batches.',
  path: 'File',
  inBatches: 'In batches',
  bytes: 'Size of the changes',
  slows: 'slows answers',
};
