// The lab's texts in Simplified Chinese. The rules of the paper have the same wording as in the playground.

import { ZH as PLAYGROUND } from '../../ui/words/zh.ts';
import type { Words } from './words.ts';

export const ZH: Words = {
  failures: {
    termDecreased: '{server} 的任期从 {from} 退回到了 {term}。',
    initialValueWrong: '{server} 启动时 {field} 是 {value}。',
    roleChanged:
      '{server} 从任期 {from} 的 {old} 变成了任期 {term} 的 {role}，但没有规则允许在此事件中这样做。',
    replyTermWrong: '{server} 处于任期 {term}，回复中的任期却是 {value}。',
    requestFieldWrong:
      '{server} 发给 {peer} 的 {method} 中 {field} 是 {value}，但按它自己的状态应为 {expected}。',
    higherTermIgnored: '{server} 收到了任期 {seen}，却仍是任期 {term} 的 {role}。',
    oldTermAccepted: '{server} 处于任期 {term}，却接受了任期 {seen} 的 AppendEntries。',
    oldTermVote: '{server} 处于任期 {term}，却把票投给了任期 {seen} 的候选人。',
    votedTwice: '{server} 在任期 {term} 已投票给 {first}，却又投给了 {second}。',
    voteForgotten:
      '{server} 忘记了任期 {term} 投给 {first} 的票。只有任期增大时才能清空 votedFor。',
    voteNotRecorded: '{server} 把票投给了 {candidate}，但它的 votedFor 是 {vote}。',
    votedForStale:
      '{server} 把票投给了 {candidate}，后者的日志止于索引 {lastLogIndex}（任期 {lastLogTerm}），而它自己的日志止于索引 {index}（任期 {term}）。',
    voteRefused:
      '{server} 拒绝投票给 {candidate}，后者的日志止于索引 {lastLogIndex}（任期 {lastLogTerm}）。它自己的日志止于索引 {index}（任期 {term}），且在这次选举中没有投票给别人。',
    voteNotGranted: '{server} 在任期 {term} 的 votedFor 是 {vote}，但它在该任期没有投过这一票。',
    noOwnVote: '{server} 发起了任期 {term} 的选举，但它的 votedFor 是 {vote}。',
    votesNotRequested:
      '{server} 发起了选举，但 {ms} 毫秒内没有向 {peer} 发送该任期的 RequestVote。',
    leaderWithoutMajority:
      '{server} 只有 {votes} 票，未达多数，却成了任期 {term} 的领导者。每个投票者只算一票：{voters}。',
    oldVotesCounted:
      '{server} 在任期 {term} 只有 {votes} 票，却在收到更早任期的选票后成了领导者。每个投票者只算一票：{voters}。',
    majorityIgnored: '{server} 在任期 {term} 连同自己已有 {votes} 票，达到多数，却仍是候选人。',
    leaderNotFollowed: '{server} 收到了任期 {term} 的领导者发来的 AppendEntries，却仍是候选人。',
    twoLeaders: '{server} 和 {other} 都成了任期 {term} 的领导者。',
    sentByNonLeader: '{server} 不是任期 {term} 的领导者，却发送了该任期的 {method}。',
    noHeartbeat: '领导者 {server} 已有 {ms} 毫秒没有向 {peer} 发送心跳。',
    needlessElection: '网络没有故障，{server} 却失去了任期 {term} 的领导权。',
    noElection:
      '{server} 已有 {ms} 毫秒没有收到领导者的消息，却没有发起选举。其间它拒绝了 {refusals} 个请求，现有 {timers} 个未触发的计时器。',
    electionTooEarly:
      '{server} 在收到领导者的请求、投出选票或发起选举之后仅 {ms} 毫秒就发起了选举。它有 {timers} 个未触发的计时器。',
    timeoutNotRandom: '{server} 连续 {count} 次在相同的 {ms} 毫秒超时后发起选举。',
    acceptedWithoutMatch:
      '{server} 接受了 AppendEntries，但它在索引 {prevLogIndex} 处没有任期 {prevLogTerm} 的条目。',
    rejectedWithMatch:
      '{server} 的日志在索引 {prevLogIndex} 处正是任期 {prevLogTerm}，却拒绝了当前领导者的 AppendEntries。',
    truncatedWithoutConflict: '{server} 删除了条目 {index}，但它与请求中的条目并不冲突。',
    logTooLong: '{server} 的日志止于索引 {index}，但处理这个请求后应止于索引 {limit}。',
    entriesNotStored:
      '{server} 接受了 AppendEntries，但它的日志在索引 {index} 处不是请求中的条目。',
    commitBeyondNewEntries:
      '{server} 把 commitIndex 设为 {index}，但这个请求只能确认它的日志提交到索引 {limit}。',
    commitTooLow: '{server} 的 commitIndex 是 {index}，但处理这个请求后应为 {limit}。',
    commitChanged:
      '{server} 把 commitIndex 从 {from} 改为 {index}，但没有规则允许在此事件中这样做。',
    logChanged: '{server}（{role}）修改了日志，但没有规则允许在此事件中这样做。',
    leaderChangedLog: '领导者 {server} 删除或替换了自己的条目 {index}。',
    startResultWrong:
      '{server}（{role}）的 start() 返回了 index {index}、term {term}、isLeader {isLeader}，与它的角色或日志不符。',
    entriesNotFromLog:
      '{server} 发给 {peer} 的 AppendEntries 在索引 {index} 处与它自己的日志不符。',
    nextIndexNotReset: '{server} 当选时 nextIndex[{peer}] 是 {next}，但它的日志止于索引 {last}。',
    notReplicated:
      'S{peer} 在 {ms} 毫秒内回复了每个请求。{server} 的日志止于索引 {index}，但 matchIndex[{peer}] 是 {match}，nextIndex[{peer}] 是 {next}。',
    matchIndexTooHigh:
      '{server} 把 matchIndex[{peer}] 设为 {index}，但 S{peer} 只确认到索引 {limit}。',
    matchIndexDecreased: '{server} 在同一任期内把 matchIndex[{peer}] 从 {from} 降到了 {index}。',
    matchIndexKept:
      '{server} 当选时 matchIndex[{peer}] 是 {index}。每次当选后都要把 matchIndex 重置为 0。',
    oldReplyUsed:
      '{server} 根据更早的任期 {old} 的请求所得到的回复，把 matchIndex[{peer}] 设为 {index}。',
    slowBackup: '各日志只相差几个任期，{server} 修复它们时却被拒绝了 {limit} 次以上。',
    committedOld:
      '{server} 提交到了条目 {index}，而该条目早于它的任期 {term}。只有当前任期的条目才能靠统计副本数来提交（图 8）。',
    committedAlone: '{server} 提交了条目 {index}，但任期 {term} 内还没有多数服务器确认它。',
    commitStalled:
      '多数服务器已向 {server} 确认了条目 {index}，它的 commitIndex 却仍是 {commitIndex}。',
    appliedOutOfOrder:
      '{server} 在索引 {last} 之后应用了索引 {index}。每个条目要按顺序恰好应用一次。',
    appliedUncommitted: '{server} 应用了索引 {index}，但它的 commitIndex 是 {commitIndex}。',
    appliedWrongEntry: '{server} 在索引 {index} 应用的命令与它日志中的不同。',
    applyStalled: '{server} 已提交到索引 {index}，却只应用到索引 {last}。',
    appliedNotRecorded:
      '{server} 已应用到索引 {last}，但它的 lastApplied 是 {lastApplied}，commitIndex 是 {commitIndex}。',
    appliedDifferent:
      '{server} 在索引 {index} 应用了 {command}，而 {other} 在此应用的是 {expected}。',
    voteNotSaved: '{server} 发送消息或提交条目时 {field} 是 {value}，但已保存的值是 {saved}。',
    logNotSaved: '{server} 还没有保存 {field} 就发送了消息或提交了条目。',
    savedInSteps:
      '{server} 保存的状态中，{field} 与其他字段不一致。如果在下一次保存前崩溃，就会恢复出这个状态。',
    savedWithoutEntry:
      '{server} 保存的状态中，条目 {index} 既不在日志的相应位置，也不在快照中。如果在下一次保存前崩溃，它就会丢失。',
    notRestored: '{server} 重启后没有从 host.load() 恢复 {field}。',
    oldSnapshotInstalled:
      '{server} 已到达索引 {last}，却安装了只到索引 {index} 的快照。不比 commitIndex 新的快照应当忽略。',
    oldTermSnapshot: '{server} 处于任期 {term}，却安装了任期 {seen} 的领导者发来的快照。',
    snapshotNotKept: '{server} 得到了到索引 {index} 的快照，但它的 lastIncludedIndex 是 {last}。',
    snapshotDroppedEntries:
      '{server} 的日志含有快照的最后一个条目（索引 {index}），它却删除了其后的条目 {lost}。',
    rejectedBeforeSnapshot:
      '{server} 拒绝了 prevLogIndex 为 {prevLogIndex} 的 AppendEntries，而它到索引 {index} 的快照已涵盖该位置。',
    snapshotWrong:
      '{server} 应用了索引 {index} 的快照，其数据是 {value}，但服务在该索引处的状态是 {expected}。',
    snapshotNotApplied: '{server} 没有先把此前的快照交给 host.apply()，就应用了索引 {index}。',
    compactionChangedLog:
      '{server} 保存到索引 {index} 的快照之后，lastIncludedTerm 或日志条目不正确。条目 i 必须是 log[i - lastIncludedIndex - 1]。',
    logNotCompacted: '{server} 在快照之后还保留着 {entries} 个条目，上限是 {limit}。',
    snapshotNotUsed: '有服务器缺少已被丢弃的条目，却没有安装快照。',
    needlessSnapshot: '没有服务器需要快照，却安装或生成了快照。',
    snapshotTooLarge: '只有一个键的快照有 {count} 字节，上限是 {limit}。',
    noLeader: '互相连通的多数服务器在 {ms} 毫秒内没有选出稳定的领导者。',
    noAgreement: '命令虽经多次提交，{ms} 毫秒内仍没有被 {count} 台服务器应用。',
    notApplied:
      '领导者在索引 {index} 接受了 {command}，但 {ms} 毫秒内并非所有连通的服务器都应用了它。',
    termsDiffer: '互相连通的服务器一直处于不同的任期：{terms}。',
    timedOut: '场景等待服务器或客户端 {ms} 毫秒，仍无结果。',
    tooManyRequests: '一次选举、一秒空闲或一批命令用了 {count} 个请求，上限是 {limit}。',
    tooManyBytes: '服务器共发送了 {count} 字节，上限是 {limit}。',
    tooSlow: '每次写入平均耗时 {ms} 毫秒，上限是 {limit} 毫秒。',
    minorityLeads: '{server} 只能联系到少数服务器，却成了领导者。',
    minorityCommits: '条目 {index} 只存在于少数服务器上，却被应用了。',
    minorityAnswers: '分区中的少数一方答复了客户端。',
    wrongValue: '客户端读取键 {key} 时，从第 {at} 个字符起得到“{value}”，而不是“{expected}”。',
    notLinearizable: '客户端的操作历史未能证明是线性一致的：{verdict}。',
    invariant: '{property}：{message}',
    threw: '代码抛出了 {error}',
    badValue: '{server} 的 {name} 是 {value}，但其类型必须是 {type}。',
    handlerWaits: '{server} 的 {method}() 没有立即返回回复。处理函数不能等待计时器或 RPC。',
    messageStorm:
      '服务器在一秒内发送了 {count} 个请求（{megabytes} MB）。它们共有 {timers} 个未触发的计时器。',
    timerStorm: '服务器在一秒内设置了 {count} 个计时器。它们共有 {timers} 个未触发的计时器。',
    endlessLoop: '{server} 陷入了死循环。只有代码在等待计时器或 RPC 时，时间才会前进。',
  },
  rules: {
    ...PLAYGROUND.rules,
    ...PLAYGROUND.properties,
    terms: '图 2，状态：currentTerm 只增不减。',
    initial:
      '图 2、图 4：服务器以跟随者身份启动。首次启动时任期和索引都是 0，没有投票，也没有条目。',
    roles:
      '图 4：超时使跟随者或候选人成为下一任期的候选人，多数选票使其成为领导者；只有更高的任期或当前领导者才使服务器成为跟随者。',
    messages: '图 2、图 13，参数与结果：消息携带发送者的任期、编号和状态。',
    changes: '图 2：只有当前领导者及其请求才能修改日志、推进 commitIndex。',
    heartbeats: '领导者 1：当选后立即发送心跳，并不断重复。时限是实验自己的要求。',
    timer:
      '跟随者 2、候选人 1 和 4：计时器到期就发起选举。当前领导者的请求、投出选票和发起选举会重置计时器，拒绝投票和旧任期的请求则不会。时限是实验自己的要求。',
    random: '§5.2：每次的选举超时都要随机选取。',
    matchIndex: '领导者 3：matchIndex 是跟随者在本任期内确认过的最大索引。',
    nextIndex: '图 2，状态：当选后，nextIndex 是领导者的最后索引加 1。',
    backup: '实验自己的要求（论文中是可选的）：被拒绝后，一次跳过同一任期的所有冲突条目。',
    persistence: '图 2，状态：持久状态要在发送消息前保存，并在重启时恢复。',
    atomicSave:
      '图 2，状态：服务器必须能从它保存的每个状态重启。一起变化的字段要在一次调用中保存。',
    snapshots: '§7，图 13：快照取代到其索引为止的日志，且不能让服务回退。',
    compaction: '实验自己的要求：保存每个更新的快照，并丢弃它涵盖的条目。',
    skip: '实验自己的要求：快照涵盖的条目视为一致。',
    progress: '§2：只要多数服务器能互相通信，集群就可用。时限是实验自己的要求。',
    majority: '§5.2、§5.3：选举和提交都需要多数。',
    cost: '实验对消息数、字节数和延迟的限制。',
    invariant: '模拟器参考模型的不变式。',
    interface: '实验自己的要求：代码不抛出异常，并遵守 lab/skeleton.ts 的接口。',
    budget: '实验对单个事件和每秒工作量的限制。',
  },
  activities: {
    constructor: '构造函数',
    timer: '计时器',
    start: 'start()',
    snapshot: 'snapshot()',
    request: '来自 {peer} 的 {method}',
    reply: '{peer} 对 {method} 的回复',
    lost: '发往 {peer} 的 {method} 丢失',
  },
  inputErrors: {
    unknownOption: '未知选项 {option}。`npm run lab -- --help` 会列出所有选项。',
    badNumber: '{option} 需要一个 1 到 {limit} 之间的整数。',
    badLanguage: '--lang 只能是 en 或 zh。',
    unknownPart:
      '{name} 不是部分或场景的名称。部分有 2A、2B、2C、2D 和 3，`npm run lab -- --help` 会列出所有场景。文件名要带扩展名，选项之前要有 `--`。',
    twoFiles: '一次只能运行一个文件，但给出了 {first} 和 {second}。',
    serviceOnlyKontiki:
      '第 3 部分只能在 Kontiki 上运行。你自己的 Raft 请从 2A、2B、2C 和 2D 中选择。',
    casesNeedFile: '{name} 只能在你自己的 Raft 上运行，请给出文件名。',
    noFile: '找不到文件 {file}。请复制 lab/skeleton.ts 来创建它。',
    notCompiled: '{place} 无法编译：{error}',
    forbiddenImport:
      '{file} 导入了 {name}。Node 的模块中只能使用 assert、events 和 util。请改用全局计时器、Math.random() 和 host。',
    noExport: '{file} 必须像 lab/skeleton.ts 那样导出名为 Raft 的类。',
    noMethod: '类 Raft 缺少方法 {name}()。请保留 lab/skeleton.ts 的全部五个方法。',
  },
  labels: {
    problem: '问题',
    rule: '规则',
    server: '节点',
    event: '事件',
    repeat: '重现',
    show: '查看',
    prints: '最后的输出',
  },
  figures: '{seconds} 秒 {messages} 条消息 {kilobytes} kB',
  cases: '{cases} 个小用例',
  smallestCase:
    '最小用例：{server} 的各个事件，集群共 {servers} 台服务器。日志以各条目的任期表示。',
  repliesTo: '对应的请求是 {request}',
  casesSkipped: '未运行：实验无法在自己的请求中填写你添加的字段 {field}。',
  caseNotShown: '演练场只展示场景，不展示小用例。',
  seed: '种子 {seed}',
  failedAt: '在第 {seconds} 秒失败',
  passed: '{raft}：{scenarios} 个场景、{seeds} 个种子全部通过。以上均为虚拟时间。',
  playground: '演练场在 {url} 展示这次运行，按 Ctrl-C 结束。',
  usage: `用法：npm run lab -- [文件] [部分或场景 ...] [选项]

在文件中的 Raft 上运行各场景；不给文件则运行 Kontiki。详见 docs/zh/guide/lab.md。

  --seed N      第一个种子（默认为 1）
  --seeds N     种子个数（默认为 1）
  --open        在演练场中展示失败的运行；没有失败则展示最后一次
  --lang en|zh  语言（默认跟随系统）`,
};
