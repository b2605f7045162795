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
    snapshotTooLarge:
      '只有一个键和一个客户端的快照有 {count} 字节，上限是 {limit}。每个客户端只保留最后一个请求即可。',
    noLeader: '互相连通的多数服务器在 {ms} 毫秒内没有选出稳定的领导者。',
    noAgreement: '命令虽经多次提交，{ms} 毫秒内仍没有被 {count} 台服务器应用。',
    notApplied:
      '领导者在索引 {index} 接受了 {command}，但 {ms} 毫秒内并非所有连通的服务器都应用了它。',
    termsDiffer: '互相连通的服务器一直处于不同的任期：{terms}。',
    timedOut: '场景等待服务器或客户端 {ms} 毫秒，仍无结果。',
    tooManyRequests: '一次选举、一秒空闲或一批命令用了 {count} 个请求，上限是 {limit}。',
    tooManyBytes: '服务器共发送了 {count} 字节，上限是 {limit}。',
    sentWithHeartbeats:
      '{server} 的命令平均要 {ms} 毫秒才到达多数服务器，上限是 {limit} 毫秒。请在 start() 被调用时就发送 AppendEntries，不要等到下一次心跳。',
    tooSlow: '每次写入平均耗时 {ms} 毫秒，上限是 {limit} 毫秒。',
    minorityLeads: '{server} 只能联系到少数服务器，却成了领导者。',
    minorityCommits: '条目 {index} 只存在于少数服务器上，却被应用了。',
    minorityAnswers:
      '有操作在分区的少数一方返回了。服务器应用了条目之后才能答复 ok，客户端必须重试到获得这个答复为止。',
    valueNotWritten: '{server} 的 {get} 的结果含有 {value}，但没有客户端向该键写入过它。',
    writeRepeated: '{server} 的 {get} 的结果表明 {write} 生效了不止一次。',
    writeMissing: '{server} 的 {get} 的结果缺少 {write}，而这次写入在 get 被调用之前就已返回。',
    equalWriteMissing:
      '在 {server} 调用 {get} 之前，已有 {count} 个相同的操作 {write} 返回，结果中却没有这么多。它们各是独立的操作，都必须生效。',
    notLinearizable: '这些操作的任何顺序都无法解释 {server} 的 {get} 的结果。',
    historyUndecided: '键 {key} 上的操作可能的顺序太多，无法检查。',
    operationStuck: '{server} 能联系到多数服务器，但它的 {operation} 在 {ms} 毫秒内没有返回。',
    clientStorm:
      '{server} 在一秒内为 {operation} 发起了超过 {limit} 次调用。选举需要时间，所以试过所有服务器之后，请暂停至少 20 毫秒。请确认暂停和每次 host.call() 之前都有 await。',
    snapshotAhead:
      '{server} 以索引 {index} 调用了 host.snapshot()，但它只应用到索引 {last}。请传入 apply() 最后执行的那条消息的索引。',
    snapshotNotDue: 'host.snapshotEvery 是 Infinity，{server} 却调用了 host.snapshot()。',
    snapshotTooSoon:
      'host.snapshotEvery 是 {every}，{server} 却在索引 {last} 生成快照后，又在索引 {index} 生成了下一个。每个快照都要复制全部状态，所以请从上一个快照起计数。',
    snapshotOverdue:
      '{server} 的日志在快照之后还有 {entries} 个条目，上限是 {limit}。每台服务器（包括跟随者）都要调用 host.snapshot()，get 和重复请求的条目也要计数。',
    memoryGrows:
      '一个客户端对一个键执行 {count} 次操作期间，{server} 的字段 {field} 增长了约 {bytes} 字节。等待中的请求得到答复后要删除，每个客户端只保留最后一个请求。',
    invariant: '{property}：{message}',
    threw: '代码抛出了 {error}',
    badValue: '{server} 的 {name} 是 {value}，但其类型必须是 {type}。',
    handlerWaits: '{server} 的 {method}() 没有立即返回回复。处理函数不能等待计时器或 RPC。',
    messageStorm:
      '服务器在一秒内发送了 {count} 个请求（{megabytes} MB）。它们共有 {timers} 个未触发的计时器。',
    timerStorm: '服务器在一秒内设置了 {count} 个计时器。它们共有 {timers} 个未触发的计时器。',
    endlessLoop: '{server} 陷入了死循环。只有代码在等待计时器或 RPC 时，时间才会前进。',
  },
  causes: {
    idsChanged:
      '{client} 发送 {operation} 时先用了 {first}，后来又用了 {second}。每个操作只选一次编号，每次重试都沿用它们。',
    idsReused:
      '{client} 发送 {operation} 时用了 {ids}，{otherClient} 发送 {otherOperation} 时用了 {otherIds}，所以服务器会把其中一个当作重复请求。请用 host.id 作为 clientId，并为每个操作使用更大的 requestId。',
    duplicateExecuted:
      '该请求出现在日志的索引 {first} 和 {last} 处，重试时这很正常。每台服务器都要在 apply() 中跳过重复请求：只在 handle() 中或只在领导者上检查会有遗漏。',
    oldDuplicateExecuted:
      '该请求出现在日志的索引 {first} 和 {last} 处，中间还有 {client} 的另一个请求。只要 requestId 不大于该客户端已执行的最大值，就要跳过。',
    tableNotRestored:
      '该请求出现在日志的索引 {first} 和 {last} 处，而 {server} 在两者之间恢复了索引 {index} 的快照。请把去重表放进快照，恢复时键的类型要保持不变。',
    stateNotRestored:
      '{server} 是在恢复了索引 {index} 的快照之后答复这次 get 的。快照必须包含恰好执行完该条目时的全部状态，apply() 必须恢复它，运行中的服务器也一样。JSON.stringify() 会把 Map 写成 {}。',
    clientForgotten:
      '该请求位于日志索引 {first} 和 {last}，其间有 100 多个其他客户端写入。重复的请求随时可能到达，所以无论在内存中还是在快照中，都不要删除去重表的任何一行。',
    answeredBySnapshot:
      '{server} 恢复了索引为 {index} 的快照后，对 {operation} 答复了 ok，但该快照并不包含这个请求。快照覆盖的任何条目都可能已被另一个领导者替换。请对等待中的请求答复 ok: false，或让它们超时。',
    inheritedKey:
      '每个普通对象本来就有属性 {text}。请用 Map 保存各个值，并以 [...map] 的形式写入快照。',
    emptyString:
      "{operation} 含有空字符串，它和其他键或值没有区别。请查找 `if (value)` 或 `||` 这类把 '' 当作缺失的判断，并确认命令和快照都保留了它。",
    commandEncoding:
      '{operation} 含有字符串 {text}，它很可能在命令的编码中被破坏了。键和值可以包含任何字符，包括你的分隔符。请使用 JSON.stringify() 和 JSON.parse()，并保持字符串不变。',
    snapshotEncoding:
      '{server} 恢复了索引为 {index} 的快照，而 {text} 很可能在快照的编码中被破坏了。键和值可以包含任何字符，包括你的分隔符。请对整个状态使用 JSON.stringify() 和 JSON.parse()。',
    notAwaited:
      '{client} 的 {operation} 立即返回了，而它的请求还在途中。很可能漏了 await：get()、put() 和 append() 必须 await 或返回重试循环的 promise，循环也必须 await host.call()。',
    returnedWithoutReply:
      '没有任何回复带有 ok: true，{client} 的 {operation} 却返回了。得到 null 或 ok: false 之后都要重试，次数不限。',
    resultChanged: '{client} 的 {operation} 返回的值与回复中的值不同。',
    answeredEarly:
      '{server} 还没有应用索引 {index} 处的条目，就答复了 {operation}。start() 并不提交，请等到 apply() 收到该条目。',
    otherCommand:
      '{server} 把 {operation} 放在索引 {index}，但另一个领导者在那里提交了别的命令，{server} 却答复了 ok。请比较所应用的命令与等待中的请求，两个编号都要相同。内容相同不能作为依据，因为别的请求也可能有同样的内容；服务器是领导者也不能作为依据，因为它可能是再次当选的。',
    localRead:
      '{server} 没有经过日志，直接用自己的状态答复了 {operation}。即使服务器自认为是领导者，这个状态也可能已经过时。get 也要经过 host.start()。',
    answeredWithoutEntry:
      '{server} 对 {operation} 答复了 ok，却没有应用过它的条目。请检查 start() 返回的 isLeader，并且只在应用请求时才把它记入去重表。',
    retriedGet:
      '{operation} 是一次重试，它的第一个条目在索引 {index}。重复的 get 也需要一个值：再读一次该键，或者保留上次的结果。',
    entryWithoutEffect:
      '{operation} 已在索引 {index} 提交（{ids}），但结果中看不到它。每台服务器都要执行每个条目，即使没有请求在那里等待。去重表要为每个客户端各记一个 requestId，并确认它的第一个请求不会被跳过。',
    wrongExecution:
      "实验没有在调用和回复中发现错误。请检查 apply() 如何执行 put、append 和 get，是否跳过重复请求，以及从未写入的键的值是否为 ''。",
    clientIdle:
      '{client} 为这个操作发起 {calls} 次调用后就停下了。请重试到某个回复带有 ok: true，然后返回。',
    successIgnored:
      '{client} 已经得到带有 ok: true 的回复，却还在继续调用。得到这样的回复就要返回，即使它的值为空。请确认 host.call() 之前有 await。',
    leaderNotCalled:
      '{client} 一直在调用 {servers}，但领导者是 {leader}。得到 null、ok: false 或超时之后，请换下一台服务器。',
    leaderRefuses:
      '{client} 一直在调用领导者 {leader}，却没有及时得到 ok: true。实验能看到 {entries} 个含有该请求的已提交条目。apply() 收到该请求时就要答复 ok，即使它是重复的。',
    waitsWithoutEntry:
      '{client} 仍在等待 {server} 的 handle()，而请求到达时它没有追加条目。不是领导者就答复 ok: false，并且每次等待最多两秒。',
    waitsForLostEntry:
      '{client} 仍在等待 {server} 的 handle()，而它在索引 {index} 的条目没有被提交。领导者可能被隔离或被取代，所以每次等待最多两秒，在服务器或客户端中计时都可以。',
    handlerNotWoken:
      '索引 {index} 的条目已经提交，{client} 却仍在等待 {server} 的 handle()。请在 apply() 中唤醒请求，重复的请求也一样。快照可能跳过该条目，所以每次等待最多两秒。',
    slowRaft:
      'Raft 从 start() 到 host.apply() 用了 {ms} 毫秒。新条目不要等心跳才发送，回复到达时就提交并应用。',
    slowService:
      '其中 Raft 用了 {ms} 毫秒，客户端为每个操作发起 {calls} 次调用。请让客户端先找上次答复它的服务器，并让 apply() 直接唤醒 handle()，不要轮询。',
  },
  layers: {
    raft: 'Raft，位于 {file}',
    service: '服务或其客户端，位于 {file}',
    reference: '实验自带的答案，或你的文件对它的使用',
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
    speed: '实验自己的要求：客户端要等一次写入完成才发送下一次，所以写入耗时必须远小于心跳间隔。',
    linearizability: '§8，线性一致性：每个操作看起来都在它的调用与返回之间的某一瞬间生效。',
    once: '§8：无论请求发送多少次，操作都恰好生效一次。',
    clients: '§8：客户端不断尝试其他服务器，直到领导者答复。时限是实验自己的要求。',
    serviceSnapshots:
      '§7：每台服务器为已应用的内容生成快照，使日志长度有界。间隔是实验自己的要求。',
    memory: '实验自己的要求：内存和快照可以随键和客户端的数量增长，但不能随操作次数增长。',
    invariant: '模拟器参考模型的不变式。',
    interface: '实验自己的要求：代码不抛出异常，并遵守骨架的接口。',
    budget: '实验对单个事件和每秒工作量的限制。',
  },
  activities: {
    constructor: '构造函数',
    timer: '计时器',
    start: 'start()',
    snapshot: 'snapshot()',
    apply: 'apply()',
    operation: '操作',
    request: '来自 {peer} 的 {method}',
    reply: '{peer} 对 {method} 的回复',
    lost: '发往 {peer} 的 {method} 丢失',
  },
  inputErrors: {
    unknownOption: '未知选项 {option}。`npm run lab -- --help` 会列出所有选项。',
    badNumber: '{option} 需要一个 1 到 {limit} 之间的整数。',
    badLanguage: '--lang 只能是 en 或 zh。',
    unknownPart:
      '{name} 不是部分或场景的名称。部分有 2A、2B、2C、2D、3A 和 3B，`npm run lab -- --help` 会列出所有场景。文件名要带扩展名，选项之前要有 `--`。',
    twoFiles:
      '一次只能运行一个 Raft 和一个服务，但 {first} 和 {second} 属于同一类。服务要导出 KvServer 和 KvClient。',
    raftNeedsFile: '{name} 只能在你自己的 Raft 上运行，请给出文件名。',
    noServiceExport: '{file} 必须像 lab/service-skeleton.ts 那样导出名为 {type} 的类。',
    noServiceMethod: '类 {type} 缺少方法 {name}()。请保留 lab/service-skeleton.ts 的各个方法。',
    noFile:
      '找不到文件 {file}。请复制 lab/skeleton.ts 来创建它；第 3 部分则复制 lab/service-skeleton.ts。',
    notCompiled: '{place} 无法编译：{error}',
    forbiddenImport:
      '{file} 导入了 {name}。Node 的模块中只能使用 assert、events 和 util。请改用全局计时器、Math.random() 和 host。',
    noExport: '{file} 必须像 lab/skeleton.ts 那样导出名为 Raft 的类。',
    noMethod: '类 Raft 缺少方法 {name}()。请保留 lab/skeleton.ts 的全部五个方法。',
  },
  labels: {
    problem: '问题',
    cause: '原因',
    rule: '规则',
    layer: '层次',
    client: '客户',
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
  operations: '能说明问题的操作，时间为从调用到返回。… 代表其他写入的值。',
  answeredBy: '由 {server} 答复',
  inLog: '日志索引 {indexes}',
  repliesTo: '对应的请求是 {request}',
  casesSkipped: '未运行：实验无法在自己的请求中填写你添加的字段 {field}。',
  caseNotShown: '演练场只展示场景，不展示小用例。',
  seed: '种子 {seed}',
  failedAt: '在第 {seconds} 秒失败',
  passed: '{raft}：{scenarios} 个场景、{seeds} 个种子全部通过。以上均为虚拟时间。',
  playground: '演练场在 {url} 展示这次运行，按 Ctrl-C 结束。',
  usage: `用法：npm run lab -- [RAFT 文件] [服务文件] [部分或场景 ...] [选项]

在你的文件上运行各场景；不给文件则运行 Kontiki。在第 3 部分，没有给出的 Raft 或服务
由实验自带的答案代替。详见 docs/zh/guide/lab.md。

  --seed N      第一个种子（默认为 1）
  --seeds N     种子个数（默认为 1）
  --open        在演练场中展示失败的运行；没有失败则展示最后一次
  --lang en|zh  语言（默认跟随系统）`,
};
