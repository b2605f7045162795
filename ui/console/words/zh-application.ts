import type { ProblemName } from '../../../src/shared/console/api.ts';
import type { enApplication } from './en-application.ts';

const CAUSES: Partial<Record<ProblemName, string>> = {
  MEMBER_UNREACHABLE: '有节点没有响应',
  APPLICATION_CRASHING: '它反复崩溃',
  RELEASE_FAILED: '新的发布版本失败了',
  ROLLOUT_UNFINISHED: '发布尚未完成',
  BACKUP_FAILING: '备份失败或丢失了数据',
  FILE_SLOWS_ANSWERS: '有一个文件拖慢了响应',
  WRITE_UNREPORTED: '有一次写入未被及时发现',
  FOLDER_CHECK_SLOW: '对已打开文件的检查拖慢了响应',
  FILE_OUTSIDE_FOLDER: '它写到了文件夹之外',
  FOLDER_EMPTY: '它的文件夹是空的',
  FOLDER_PATHS_DIFFER: '各节点的文件夹路径不同',
  FOLDER_PATH_STORED: '它保存了某个节点的路径',
  LINK_LEAVES_FOLDER: '有链接指向文件夹之外',
  COPY_NOT_READY: '有备用节点的副本尚未就绪',
  DISK_NEARLY_FULL: '有磁盘即将写满',
};

const named = (release: string) => (release === '' ? '应用' : `发布版本 ${release} `);

export const zhApplication: typeof enApplication = {
  serves: ({ problems, canLose }) =>
    problems[0] !== undefined
      ? `应用正在提供服务，但${CAUSES[problems[0].name] ?? '集群存在问题'}。`
      : canLose === 0
        ? '健康：应用正在提供服务，但不能失去任何节点。'
        : `健康：应用正在提供服务，还可容忍 ${canLose} 个节点故障。`,
  noSpare: '不能再失去任何节点。',
  down: ({ release }) =>
    release === undefined
      ? '请求在等待：应用没有在任何节点上提供服务。'
      : `请求在等待：${named(release)}正在启动。`,
  noQuorum: (up, all) => `应用不可用：本节点只能连通 ${all} 个节点中的 ${up} 个。`,
  waitHere: '本节点等待复制的时间',
  seenBy: name => `来自 ${name} 的视角`,

  title: '应用',
  active: '服务节点',
  none: '无',
  release: '发布版本',
  lastRelease: '上次提供服务的版本',
  since: '开始时间',
  backups: '备份最晚可恢复到',
  noLocation: '没有备份',
  setLocation: '请为所有节点设置 KONTIKI_BACKUP。',
  noBackupYet: '尚无备份',
  backupFollows: '每次写入后，该时间会在几秒内更新。',
  backupFails: '备份失败或丢失了数据，请查看上方的问题。',
  noTime: '没有可恢复的时间点',
  unknown: '未知',
  waitsForPeers: '本节点正在等待其他节点。',

  starting: (release, node, time) => `${named(release)}正在 ${node} 上启动，已用时 ${time}`,
  steps: {
    preparing: '节点正在准备数据，命令尚未启动。',
    waiting: '命令正在运行，--ready 尚未响应。',
    replicating: '应用已就绪，正在复制启动期间的改动。',
  },
  readyAnswers: status => `--ready 返回 ${status}，而启动需要 2xx。`,
  startLimit: time => `如果 ${time}（--start-timeout）内仍未就绪，启动即告失败。`,
  endStart: (node, release) =>
    `如需立即结束等待，请用发布版本 ${release} 重启 ${node}。该版本随后会恢复服务，数据不变。`,
  output: '应用最后的输出',
  noOutput: '没有应用的输出。',
  outputGone: '节点内存中已没有这些输出，请查看该节点的日志。',

  nodes: '节点',
  roles: {
    active: '活动',
    starting: '正在启动应用',
    stopping: '正在停止应用',
    standby: '备用',
    unreachable: '没有响应',
  },
  thisNode: '本节点',
  ready: '就绪',
  yes: '是',
  no: '否',
  unready: {
    cluster: '该节点存在问题',
    stopping: '正在停止',
    port: '无法连通活动节点',
    untried: '其发布版本尚未提供过服务',
    failed: '其发布版本已失败',
  },
  otherRelease: '不是正在服务的版本',
  room: '磁盘剩余空间',
  lacksRoom: '不足以接管应用',
  move: '如需迁移应用（例如维护之前）：',

  failures: '失败',
  noFailures: '没有失败的启动，应用也没有自行退出过。',
  failuresOf: (release, n) => `${named(release)}失败 ${n.toLocaleString('en')} 次`,
  servesNow: '正在服务',
  lastFailure: (when, node) => `最近一次：${when}，节点 ${node}。`,
  failedStart: '启动失败，没有改动任何数据。',
  failedRun: '曾提供服务，随后退出。',

  traffic: '最近一分钟的流量',
  requests: '请求',
  held: '被暂缓的请求',
  waiting: n => `当前有 ${n} 个在等待`,
  unanswered: '被拒绝或失败',
  byStatus: (refused, failed) => `${refused} 个 503，${failed} 个 502`,
  wait: '等待复制',
  perAnswer: '每个响应的平均值',
  batches: '复制批次',
  ofWrites: '来自应用的写入',
  paths: '复制最多的文件',
  withoutDatabases: '此处不列出 SQLite 数据库，但它们计入批次。',
  path: '文件',
  inBatches: '所在批次数',
  bytes: '改动大小',
  slows: '拖慢响应',
};
