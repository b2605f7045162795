// The lab's texts in Simplified Chinese. The rules of the paper have the same wording as in the playground.

import { ZH as PLAYGROUND } from '../../ui/words/zh.ts';
import type { Words } from './words.ts';

export const ZH: Words = {
  failures: {
    termDecreased: '{server} 的任期从 {from} 退回到了 {term}。',
    higherTermIgnored:
      '{server} 收到了任期 {seen}，却仍是任期 {term} 的 {role}。每个请求和每个回复的任期都要检查。',
    oldTermAccepted: '{server} 处于任期 {term}，却接受了任期 {seen} 的 AppendEntries。',
    oldTermVote: '{server} 处于任期 {term}，却把票投给了任期 {seen} 的候选人。',
    votedTwice:
      '{server} 在任期 {term} 已投票给 {first}，却又投给了 {second}。注意 0 也是服务器编号，而它在 JavaScript 中是假值。',
    voteForgotten:
      '{server} 忘记了任期 {term} 投给 {first} 的票。只有任期增大时才能清空 votedFor。',
    voteNotRecorded: '{server} 把票投给了 {candidate}，但它的 votedFor 是 {vote}。',
    votedForStale:
      '{server} 把票投给了 {candidate}，后者的日志止于索引 {lastLogIndex}（任期 {lastLogTerm}），而它自己的日志止于索引 {index}（任期 {term}）。应先比较最后条目的任期，再比较长度。',
    leaderWithoutMajority: '{server} 只有 {votes} 票，未达多数，却成了任期 {term} 的领导者。',
    oldVotesCounted:
      '{server} 在任期 {term} 只有 {votes} 票，却在收到更早任期的选票后成了领导者。await 之后要确认任期没有变。',
    majorityIgnored:
      '{server} 在任期 {term} 已得到 {votes} 票，却仍是候选人。要 await 每个 host.call()，每到一票就计数，不要像 Promise.all() 那样等待所有回复。',
    leaderNotFollowed: '{server} 收到了任期 {term} 的领导者发来的 AppendEntries，却仍是候选人。',
    twoLeaders: '{server} 和 {other} 都成了任期 {term} 的领导者。',
    sentByNonLeader:
      '{server} 不是任期 {term} 的领导者，却发送了该任期的 {method}。领导者卸任时要停止心跳。',
    needlessElection:
      '网络没有故障，{server} 却失去了任期 {term} 的领导权。心跳间隔必须短于选举超时，且心跳要重置选举计时器。',
    noElection: '{server} 已有 {ms} 毫秒没有收到领导者的消息，却没有发起选举。',
    timerResetByRefusal:
      '{server} 已有 {ms} 毫秒没有收到领导者的消息，却没有发起选举。其间它拒绝了 {refusals} 次投票请求，计时器很可能因此被重置。',
    timeoutNotRandom: '{server} 每隔 {ms} 毫秒就发起一次选举，选票因此一再被瓜分。',
    acceptedWithoutMatch:
      '{server} 接受了 AppendEntries，但它在索引 {prevLogIndex} 处没有任期 {prevLogTerm} 的条目。心跳也要做这项检查。',
    truncatedWithoutConflict:
      '{server} 删除了条目 {index}，但它与请求中的条目并不冲突。迟到的请求不能截短日志。',
    entriesNotStored:
      '{server} 接受了 AppendEntries，但它的日志在索引 {index} 处不是请求中的条目。',
    commitBeyondNewEntries:
      '{server} 把 commitIndex 设为 {index}，但这个请求只能确认它的日志提交到索引 {limit}。',
    leaderChangedLog: '领导者 {server} 删除或替换了自己的条目 {index}。',
    startResultWrong:
      '{server}（{role}）的 start() 返回了 index {index}、term {term}、isLeader {isLeader}，与它的角色或日志不符。',
    entriesNotFromLog:
      '{server} 发给 {peer} 的 AppendEntries 在索引 {index} 处与它自己的日志不符。请检查索引到数组下标的换算。',
    matchIndexTooHigh:
      '{server} 把 matchIndex[{peer}] 设为 {index}，但 S{peer} 只确认到索引 {limit}。应根据已发出的请求计算，因为 await 期间日志可能变长。',
    matchIndexKept:
      '{server} 当选时 matchIndex[{peer}] 是 {index}。每次当选后都要把 matchIndex 重置为 0。',
    oldReplyUsed:
      '{server} 根据更早的任期 {old} 的请求所得到的回复，把 matchIndex[{peer}] 设为 {index}。await 之后要确认任期没有变。',
    slowBackup: '各日志只相差几个任期，{server} 修复它们时却被拒绝了 {limit} 次以上。',
    committedOld:
      '{server} 提交到了条目 {index}，而该条目早于它的任期 {term}。只有当前任期的条目才能靠统计副本数来提交（图 8）。',
    committedAlone:
      '{server} 提交了条目 {index}，但任期 {term} 内还没有多数服务器确认它。如果对 matchIndex 排序，注意不带比较函数的 sort() 按字符串比较。',
    commitStalled:
      '多数服务器已向 {server} 确认了条目 {index}，它的 commitIndex 却仍是 {commitIndex}。',
    appliedOutOfOrder:
      '{server} 在索引 {last} 之后应用了索引 {index}。每个条目要按顺序恰好应用一次。',
    appliedUncommitted: '{server} 应用了索引 {index}，但它的 commitIndex 是 {commitIndex}。',
    appliedWrongEntry:
      '{server} 在索引 {index} 应用的命令与它日志中的不同。请检查索引到数组下标的换算。',
    applyStalled: '{server} 已提交到索引 {index}，却只应用到索引 {last}。',
    appliedDifferent:
      '{server} 在索引 {index} 应用了 {command}，而 {other} 在此应用的是 {expected}。',
    voteNotSaved: '{server} 发送消息时 {field} 是 {value}，但已保存的值是 {saved}。',
    logNotSaved:
      '{server} 还没有保存 {field} 就发送了消息。每次修改后都要保存，start() 和 snapshot() 也不例外。',
    notRestored: '{server} 重启后没有从 host.load() 恢复 {field}。',
    oldSnapshotInstalled:
      '{server} 已到达索引 {last}，却安装了只到索引 {index} 的快照。不比 commitIndex 新的快照应当忽略。',
    snapshotWrong: '{server} 应用了索引 {index} 的快照，但其数据不是服务在该索引处的状态。',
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
    tooManyBytes:
      '服务器共发送了 {count} 字节，上限是 {limit}。只需向跟随者发送从其 nextIndex 开始的条目。',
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
      '服务器在一秒内发送了 {count} 个请求（{megabytes} MB）。请检查是否有无休止的重试，或一个回复触发多个请求。',
    timerStorm: '服务器在一秒内设置了 {count} 个计时器。请检查计时器是否在不断增多。',
    endlessLoop: '{server} 陷入了死循环。只有代码在等待计时器或 RPC 时，时间才会前进。',
  },
  rules: {
    ...PLAYGROUND.rules,
    ...PLAYGROUND.properties,
    terms: '图 2，状态：currentTerm 只增不减。',
    timer: '跟随者 2：只有当前领导者的请求和投出的选票才重置选举计时器（§5.2）。',
    random: '§5.2：每次的选举超时都要随机选取。',
    matchIndex: '领导者 3：matchIndex 是跟随者在本任期内确认过的最大索引。',
    backup: '§5.3：被拒绝后，一次跳过同一任期的所有冲突条目。',
    persistence: '图 2，状态：持久状态要在发送消息前保存，并在重启时恢复。',
    snapshots: '§7，图 13：快照取代到其索引为止的日志，且不能让服务回退。',
    progress: '§2：只要多数服务器能互相通信，集群就可用。',
    majority: '§5.2、§5.3：选举和提交都需要多数。',
    cost: '实验对消息数、字节数和延迟的限制。',
    invariant: '模拟器参考模型的不变式。',
    interface: '代码不抛出异常，并遵守 lab/skeleton.ts 中的类型。',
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
