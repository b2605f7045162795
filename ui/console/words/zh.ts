import type { ClusterReport } from '../../../src/console/api.ts';
import type { Words } from './en.ts';
import { explain } from './zh-problems.ts';

const OUTAGES: Record<string, string> = {
  NO_LEADER: '不可用：本成员不知道谁是领导者。',
  NOT_JOINED: '不可用：本成员尚未加入集群。',
  MEMBER_STOPPED: '不可用：本成员已停止。',
};

/** In the order in which the English summary chooses. */
const IMPAIRMENTS = [
  ['DATABASE_FULL', '写入被拒绝：数据库已满。'],
  ['DATA_DIVERGED', '结果可能有误：各成员的数据不一致。'],
  ['ALARM', '写入被拒绝：有告警未解除。'],
] as const;

function sentence({ state, voters, votersUp, canLose, problems }: ClusterReport): string {
  const up = `${voters} 个投票成员中有 ${votersUp} 个在线`;
  if (state === 'healthy') return `健康：${up}，还可容忍 ${canLose} 个故障。`;
  if (state === 'fragile')
    return voters === 1
      ? '健康，但唯一的投票成员不能故障。'
      : `健康，但不能再失去任何成员：${up}。`;
  if (state === 'impaired') {
    const cause = IMPAIRMENTS.find(([cause]) => problems.some(({ name }) => name === cause));
    return cause?.[1] ?? '写入在等待：没有响应的磁盘过多。';
  }
  const quorum = Math.floor(voters / 2) + 1;
  return (
    OUTAGES[problems[0]?.name ?? ''] ??
    `不可用：本成员只能连通 ${voters} 个投票成员中的 ${votersUp} 个，选出领导者需要 ${quorum} 个。`
  );
}

export const zh: Words = {
  console: '控制台',
  otherLanguage: 'English',
  theme: '切换浅色或深色',
  pages: '页面',
  tabs: { jobs: '任务', cluster: '集群', data: '数据', locks: '锁', leases: '租约' },
  readOnly: '只读',
  loading: '加载中…',
  units: { day: '天', hour: '小时', minute: '分钟', second: '秒', millisecond: '毫秒' },
  ago: time => `${time}前`,
  inFuture: time => `${time}后`,
  justNow: '现在',
  copy: '复制',
  copied: '已复制',
  dismiss: '关闭',
  back: '返回',
  noAnswer: '本成员没有响应。请打开其他成员的控制台。',
  noAnswerToAction: '没有收到响应。操作可能已生效，也可能没有。',
  foreignAnswer: status => `响应并非来自控制台（${status}）。可能需要重新登录：请刷新页面。`,
  lastKnown: time => `当前显示的是 ${time} 的状态。`,
  stale: '以下内容未经多数派确认，是本成员已知的最后状态。',
  cutOff: (shown, total) => `共 ${total} 项，仅显示前 ${shown} 项。`,

  signIn: '登录',
  signOut: '退出登录',
  signInHint: '已启用身份验证。你只能查看和修改自己有权限的内容。',
  userName: '用户',
  password: '密码',

  sentence,
  explain,
  problems: '问题',
  problemCount: n => `${n} 个问题`,
  severity: { critical: '严重', warning: '警告' },
  seenBy: (name, term) => `来自 ${name} 的视角 · 任期 ${term}`,
  lastBackup: when => (when === null ? '没有已知的备份' : `上次备份：${when}`),
  members: '成员',
  member: '成员',
  role: '角色',
  roles: {
    leader: '领导者',
    follower: '跟随者',
    candidate: '候选者',
    learner: '学习者',
    guest: '访客',
  },
  unreachable: '无法连通',
  lastSeen: when => `最后在线：${when}`,
  thisMember: '本成员',
  lag: '落后条目',
  version: '版本',
  uptime: '运行时长',
  disk: '磁盘',
  memory: '内存',
  ofLimit: limit => `上限 ${limit}`,
  notDrawn: n => `另有 ${n} 个不参与投票的成员`,
  links: '成员间的连通性',
  fromTo: '从 ↓ 到 →',
  link: { up: '已连接', reversed: '仅单向可连', down: '断开', unknown: '未知', none: '无需连接' },
  lastMinutes: '最近十分钟',
  writes: '每秒写入',
  latency: '本成员的写入延迟',
  leaderChanges: '领导者变更',
  peak: value => `峰值 ${value}`,

  schedules: '定时任务',
  handler: '处理器',
  noSchedules: '没有定时任务。用 node.schedule() 注册的任务会显示在这里。',
  filter: '按名称筛选',
  noMatch: '没有匹配项。',
  nextRun: '下次运行',
  lastRun: '上次运行',
  recentRuns: '最近的运行',
  never: '无',
  paused: '已暂停',
  running: '运行中',
  runningOn: (host, time) => `${time === null ? '' : `已运行 ${time}，`}在 ${host} 上`,
  waiting: n => `${n} 次运行在等待`,
  retry: when => `${when}重试`,
  outcomes: {
    done: '成功',
    failed: '失败',
    'timed-out': '超时',
    crashed: '节点崩溃',
    interrupted: '被中断',
    cancelled: '已取消',
  },
  history: '历史',
  started: '开始时间',
  outcome: '结果',
  duration: '耗时',
  node: '节点',
  attempt: n => `第 ${n} 次尝试`,
  manual: '手动触发',
  run: '立即运行',
  pause: '暂停',
  resume: '恢复',
  cancelRun: '取消运行',
  confirmCancel: key => `要取消运行 ${key} 吗？它的 signal 会被中止，且不会重试。`,
  queued: name => `${name} 的一次运行已排队。`,
  wasPaused: name => `${name} 已暂停。`,
  wasResumed: name => `${name} 已恢复。`,
  wasCancelled: name => `${name} 的运行已取消。`,
  hadEnded: name => `${name} 的这次运行已经结束。`,

  locks: '锁与选举',
  noLocks: '没有被持有的锁，也没有进行中的选举。',
  name: '名称',
  lockKinds: { lock: '锁', election: '选举' },
  holder: '持有者',
  heldFor: '已持有',
  token: '令牌',
  waiters: '等待者',
  andMore: n => `另有 ${n} 个`,

  maps: '映射',
  noMaps: '所有映射都是空的。用 node.map() 写入的键会显示在这里。',
  keyCount: n => `${n} 个键`,
  keys: '键',
  allKeys: '全部键',
  path: '路径',
  searchLabel: '按前缀搜索',
  search: '搜索',
  startsWith: prefix => `以 ${prefix} 开头的键`,
  noKeys: '这里没有键。',
  folder: '目录',
  firstPage: '第一页',
  nextPage: '下一页',
  newKey: '新建键',
  key: '键',
  value: '值',
  noSuchKey: '该键不存在。',
  emptyValue: '值为空。',
  formats: { text: '文本', json: 'JSON', hex: '十六进制' },
  format: '格式',
  truncated: shown => `仅显示前 ${shown}，无法在这里编辑该值。`,
  revision: n => `修订版本 ${n}`,
  versionOfKey: n => `第 ${n} 版`,
  lease: '租约',
  edit: '编辑',
  create: '创建',
  save: '保存',
  discard: '放弃',
  delete: '删除',
  confirmDelete: key => `要删除键 ${key} 吗？`,
  saved: '值已保存。',
  deleted: '键已删除。',
  notHex: '请把每个字节写成两位十六进制数。',
  notText: '这些字节不是纯文本。',
  conflict: '在你开始编辑之后，该键已被修改，因此没有保存。你的版本会对当前值做如下改动：',
  overwrite: '替换当前值',
  unchanged: '值没有变化。',
  tooDifferent: '两个值差别太大，无法比较。',
  older: '更早的版本',
  historyEnd: { created: '该键在这个版本创建。', compacted: '更早的版本已被压缩。' },
  liveChanges: '实时变更',
  noChanges: '此前缀下的变更会实时显示在这里。',
  gap: '部分变更已省略。',
  wasDeleted: '已删除',

  noLeases: '没有租约。',
  granted: 'TTL',
  remaining: '剩余时间',
};
