// The details of problems and failures in Chinese. The nodes send them in English, also those of other releases, so the page
// matches the text. To add a detail, copy its English string with `{}` for each variable part. `{1}` is the first such part,
// and `{1*}` is that part translated too. A text without an entry, such as an error of the system, stays as it is.

export const DETAILS: readonly (readonly [english: string, chinese: string])[] = [
  // Backups
  [
    'the backup location has lost data, as found at {}: {}. A new full backup follows, but earlier times may be lost. Check that its volume is mounted, and that nothing else changes its files',
    '{1} 发现备份位置丢失了数据：{2*}。随后会进行一次新的完整备份，但更早的时间点可能已无法恢复。请确认其存储卷已挂载，且没有其他程序改动其中的文件。',
  ],
  ["the backup location can't be read: {}", '无法读取备份位置：{1*}'],
  ['recent writes are not backed up: {}', '最近的写入没有备份：{1*}'],
  ['a timed backup failed: {}', '定时备份失败：{1*}'],
  ['a timed backup is overdue: {}', '定时备份已逾期：{1*}'],
  ['none was made yet', '尚未进行过备份'],
  ['the last one is from {}', '上一次备份的时间是 {1}'],
  ['it does not answer', '它没有响应'],
  ['the store is slow or does not answer', '存储很慢或没有响应'],
  ['the full backup that they need is not finished', '它们所需的完整备份尚未完成'],
  [
    "this node does not see the cluster's backup of {} ({}). All nodes must share one backup location, outside their containers and volumes. If the location is new, run `kontiki backup now --url URL`",
    '本节点看不到集群在 {1} 的备份（{2*}）。所有节点必须共用一个位于其容器和存储卷之外的备份位置。如果该位置是新的，请运行 `kontiki backup now --url URL`',
  ],
  ['its location has no such file', '其备份位置中没有该文件'],
  [
    "the node {}. Correct its credentials or the bucket's name, and restart it",
    '该节点无法访问存储桶（{1}）。请更正其凭据或存储桶名称，然后重启。',
  ],
  [
    'nothing is backed up while {} is active. Give all nodes the same KONTIKI_BACKUP',
    '{1*} 是活动节点时不会有任何备份。请为所有节点设置相同的 KONTIKI_BACKUP。',
  ],
  [
    "if all nodes started empty, they would wait, because the backup {} can't be read. Make it readable, or move it away",
    '如果所有节点都以空磁盘启动，它们会一直等待，因为备份 {1} 无法读取。请使其可读，或将其移走。',
  ],

  // The application
  ['{} has been starting on {} for {} s{}.', '{1*}已在 {2} 上启动了 {3} 秒{4*}。'],
  [
    'The release {} has served last, and may have migrated the database. {} deploy the previous code with a new --release.',
    '发布版本 {1} 最后提供过服务，可能已迁移数据库。{2*}请用新的 --release 部署之前的代码。',
  ],
  [
    'It has failed on {}. Deploy a corrected release, or restart {} with the previous one. If that node is lost,',
    '它在 {1*} 上失败了。请部署修正后的版本，或用上一个版本重启 {2*}。如果该节点已丢失，',
  ],
  [
    'Start {}, or restart another node with that release. To go back,',
    '请启动 {1*}，或用该版本重启另一个节点。如需回退，',
  ],
  [
    'It needs a leader, which a majority of the nodes elects.',
    '它需要一个由多数节点选出的领导者。',
  ],
  [
    'Its node {} does not answer. Another node takes over once its lease has expired.',
    '它所在的节点 {1} 没有响应。租约到期后，另一个节点会接管。',
  ],
  ['This node has not joined its cluster yet.', '本节点尚未加入集群。'],
  ['It is starting or stopping on {}.', '它正在 {1} 上启动或停止。'],
  ['The nodes wait before their next attempt.', '各节点正在等待下一次尝试。'],
  [
    'A new cluster must hear from every member whether it has data. Start {}, or read the log there.',
    '新集群必须得知每个成员是否有数据。请启动 {1}，或查看那里的日志。',
  ],
  [
    'The members of a new cluster must have the same path for --dir on all machines, because an application may store it: {}. Stop the nodes that differ, move their DIR and DIR.kontiki to that path, and start them with it.',
    '新集群的成员在所有机器上必须使用相同的 --dir 路径，因为应用可能保存它：{1*}。请停止路径不同的节点，把它们的 DIR 和 DIR.kontiki 移到该路径，再用它启动。',
  ],
  [
    'The cluster is new, and {} have different files at {}. Move all but the right one away.',
    '集群是新的，而 {1} 在 {2} 处的文件各不相同。请只保留正确的那份，移走其余的。',
  ],
  [
    'The cluster has no data, but the folder {} of {} is from a cluster that had some. Give the nodes their data directories or their backups (--backup). To begin again, move that folder away on each of them, leave data at {} on at most one, and restart them.',
    '集群没有数据，但 {2} 的文件夹 {1} 来自一个有数据的集群。请为节点提供其数据目录或备份（--backup）。如需重新开始，请在每个节点上移走该文件夹，至多在一个节点的 {3} 处保留数据，然后重启它们。',
  ],
  ['It can run only on {}. {}', '它只能在 {1*} 上运行。{2*}'],
  [
    'If the release {} works, restart the other nodes with it.',
    '如果发布版本 {1} 工作正常，请用它重启其他节点。',
  ],
  [
    'The cluster replicates one file. Restart the nodes that have --dir with --file-only.',
    '集群复制的是单个文件。请用 --file-only 重启使用 --dir 的节点。',
  ],
  [
    'The cluster replicates a folder. Restart the nodes that have --file-only with --dir.',
    '集群复制的是文件夹。请用 --dir 重启使用 --file-only 的节点。',
  ],
  [
    '{} is active, and ignores paths that {} would replicate. Give all nodes the same --ignore.',
    '{1} 是活动节点，它忽略了 {2*} 会复制的路径。请为所有节点设置相同的 --ignore。',
  ],
  ['Its release is "{}"{}.', '其发布版本是“{1}”{2*}。'],
  ['Its last check has failed: {}.', '它的上一次检查失败了：{1*}。'],
  [
    'It has been comparing or updating its copy for more than {} s.',
    '它比对或更新副本已超过 {1} 秒。',
  ],
  ['The application listens on {}.', '应用监听了 {1*}。'],
  ["The application's ports can't be checked: {}.", '无法检查应用的端口：{1}。'],
  ['It has failed {} times in a row on this node.', '它在本节点上已连续失败 {1} 次。'],
  [
    'It has shown no sign of life for {} s, and is restarted after {} s.',
    '它已有 {1} 秒没有正常响应，满 {2} 秒后会被重启。',
  ],
  ["The application can't start on this node: {}.", '应用无法在本节点启动：{1*}。'],
  [
    "the disk lacks {} MiB for the application's data. Give each node room for four times that data, and 150 MiB more",
    '磁盘还缺 {1} MiB 才能容纳应用的数据。请为每个节点留出数据量四倍再加 150 MiB 的空间',
  ],
  [
    "It was in {} of the last minute's {} batches. {}",
    '最近一分钟的 {2} 个批次中有 {1} 个包含它。{3*}',
  ],
  [
    'It is a journal with the latest commits of {}. Name that database with --file, so that the launcher reads only its new commits.',
    '它是含有 {1} 最新提交的日志文件。请用 --file 指定该数据库，使启动器只读取新的提交。',
  ],
  ['It is the journal of a store, and must be replicated.', '它是某个存储的日志文件，必须复制。'],
  [
    'If this log may be lost, the flag --ignore {} leaves it out.',
    '如果该日志可以丢失，可用参数 --ignore {1} 将其排除。',
  ],
  [
    'If it is a SQLite database, name it with --file. The file of any other store must be replicated as it is.',
    '如果它是 SQLite 数据库，请用 --file 指定它。其他存储的文件必须原样复制。',
  ],
  ["It can't connect to {} at {}: {}.", '它无法连接位于 {2} 的 {1}：{3*}。'],
  [
    '{} has changed without an event from the system. The change is replicated now, but a failover before that would have lost it.',
    '{1} 发生了改动，但系统没有发出事件。该改动现已复制，但在此之前发生故障转移就会丢失它。',
  ],
  [
    'The file system of {} shows no writes through memory maps, so each answer waits for a comparison of all open files.',
    '{1} 所在的文件系统不显示通过内存映射的写入，因此每个响应都要等待对所有已打开文件的比较。',
  ],
  [
    'Thousands of files in {} are open for writing or belong to another user, and each answer waits for a check of each.',
    '{1} 中有数千个文件以写方式打开或属于其他用户，每个响应都要等待对它们逐一检查。',
  ],
  [
    'The file system of {} does not say when a file is closed, so each answer waits for a check of all files that the application has opened.',
    '{1} 所在的文件系统不报告文件何时关闭，因此每个响应都要等待对应用打开过的所有文件的检查。',
  ],
  ["The launcher can't rule that out: {}.", '启动器无法排除这种情况：{1}。'],
  [
    'the application was not ready within {} s (--start-timeout){}',
    '应用未在 {1} 秒（--start-timeout）内就绪{2*}',
  ],
  ['the application has not been ready for {} s: {}', '应用已有 {1} 秒未就绪：{2*}'],
  ['the application {}', '应用{1*}'],
  [
    'has exited with code {}. Its command must stay in the foreground, not start a daemon',
    '已退出，退出码为 {1}。其命令必须在前台运行，不能启动守护进程',
  ],
  ['has exited with code {}', '已退出，退出码为 {1}'],
  ['was ended by {}', '被信号 {1} 终止'],
  ['could not be started with {}: {}', '无法用 {1} 启动：{2*}'],
  ['there is no such program', '没有这个程序'],
  [
    'nothing listens on port {} of loopback{}. The application must listen on $PORT. If it takes another variable, give its exact name to --port-variable. If it takes a flag, pass $PORT on with sh -c',
    '没有程序监听回环地址的端口 {1}{2*}。应用必须监听 $PORT。如果它使用其他变量，请把准确的变量名传给 --port-variable；如果它使用参数，请用 sh -c 传入 $PORT',
  ],
  ['. It may still be starting, or hang', '。它可能仍在启动，或已卡住'],
  [', but it listens on {}', '，但它监听了 {1*}'],
  ['GET {} gets no answer in plain HTTP', 'GET {1} 没有得到明文 HTTP 的响应'],
  ['GET {} gets no answer', 'GET {1} 没有得到响应'],
  [
    'GET {} answers {}. --ready must be a path that answers 2xx without a login. If the application insists on its public host name or on HTTPS, give the whole public URL',
    'GET {1} 返回 {2}。--ready 必须是无需登录就返回 2xx 的路径。如果应用要求使用其公开主机名或 HTTPS，请给出完整的公开 URL',
  ],
  ['GET {} answers {}', 'GET {1} 返回 {2}'],

  // Members
  [
    '{} reaches {} of {} voters, and a leader needs {}.',
    '{1} 只能连通 {3} 个投票成员中的 {2} 个，选出领导者需要 {4} 个。',
  ],
  [
    'Other members follow {}, but {} does not hear from it.',
    '其他成员跟随 {1}，但 {2} 收不到它的消息。',
  ],
  [
    "no answer from {}. It may hold this cluster's data, so no cluster is bootstrapped without it:{}",
    '{1} 没有响应。它可能存有本集群的数据，因此没有它就不会建立集群。请启动它，或排除这个错误；日志中有其他办法。',
  ],
  [
    "It has not caught up for {} seconds. If it needs a copy of the data, its own log and the leader's say whether their disks have room.",
    '它已有 {1} 秒没有追上。如果它需要一份数据副本，它和领导者的日志会说明磁盘空间是否足够。',
  ],
  ['It has not applied {} committed entries.', '它还有 {1} 个已提交的条目没有应用。'],
  ['It has not finished applying the committed entry {}.{}', '它尚未应用完已提交的条目 {1}。{2*}'],
  [' Its main thread may be blocked.', '它的主线程可能被阻塞了。'],
  [
    'No majority of the voters stores its entries. Check their disks and links.',
    '没有多数投票成员保存它的条目。请检查它们的磁盘和连接。',
  ],
  [
    'It does not vote yet, so neither of the two voters may stop.',
    '它还不能投票，因此两个投票成员都不能停止。',
  ],
  ['It serves no requests yet.', '它还不处理请求。'],
  ['The node was closed.', '该节点已关闭。'],
  ['It is {} min {}.', '它比 {2*} {1} 分钟。'],
  ['ahead of {}', '{1} 快'],
  ['behind {}', '{1} 慢'],
  ['The leader has changed {} times in five minutes.', '领导者在五分钟内变更了 {1} 次。'],
  [
    'no answer in time; is a firewall in between, or the peer stalled?',
    '没有及时得到响应。中间是否有防火墙，或对端是否已卡住？',
  ],
  ['no answer to pings for {} intervals', '连续 {1} 次探测没有响应'],
  ['the peer closed the connection', '对端关闭了连接'],
  ['the peer has restarted', '对端已重启'],
  ['It uses {} of {}.', '已使用 {1}，上限为 {2}。'],
  ['Raised: {}.', '已触发：{1}。'],
  [
    'If members were started from old copies of their volumes, or the cluster was restored or recovered, these files may hold acknowledged writes that it lacks. To acknowledge that, delete {}.',
    '如果有成员从存储卷的旧副本启动，或集群被恢复过，这些文件可能含有集群缺少的已确认写入。如需确认，请删除 {1}。',
  ],

  // Services
  ['{} jobs, such as {}. The first: {}', '{1} 个任务，例如 {2}。第一个：{3*}'],
  ['{} jobs, such as {}.', '{1} 个任务，例如 {2}。'],
  ['Its handler is {}.', '它的处理器是 {1}。'],
  ['It has been running since {}.', '它从 {1} 起一直在运行。'],
  ['The last one was {} s old.', '最近被丢弃的键存在了 {1} 秒。'],
  [
    'There is no room to {}: copying the database of {} needs {} more.',
    '没有空间来{1*}：复制 {2} 的数据库还需要 {3}。',
  ],
  ['replace a member', '替换成员'],
  ['make a backup', '进行备份'],
  [
    'This node has version {} of the state machine, and its state comes from a snapshot of version {}.',
    '本节点的状态机版本是 {1}，而其状态来自版本 {2} 的快照。',
  ],
  [
    'Node {}, with version {} of the state machine, answered {} differently than this node with version {}.',
    '节点 {1}（状态机版本 {2}）对 {3} 的回答与本节点（版本 {4}）不同。',
  ],
  [
    'A repair keeps the state of node {}, which this node has yet to fetch.',
    '修复保留了节点 {1} 的状态，本节点尚未取得它。',
  ],
  ['The schema waits: {}.', '表结构在等待：{1}。'],
  ['Affected clients: {}.', '受影响的客户端：{1}。'],
  ['these listed instances do not answer: {}', '这些已列出的实例没有响应：{1}'],

  // Errors of the server's console
  ['A key must not be empty.', '键不能为空。'],
  ['authentication failed, invalid user ID or password', '登录失败：用户名或密码不正确'],
  ['permission denied', '没有权限'],
  [
    'This member reaches no quorum. Nothing was changed.',
    '本成员无法连通多数投票成员。没有做任何改动。',
  ],

  // These match much, so they come last.
  [': {}', '：{1*}'],
  ['The release {}', '发布版本 {1} '],
  ['It', '应用'],
  ['the backup of {} is missing', '{1} 的备份不见了'],
  ['{} lacks the entries after {}', '{1} 缺少 {2} 之后的条目'],
  ['{} is missing', '{1} 不见了'],
  ['{} is damaged', '{1} 已损坏'],
  ['{} does not exist', '{1} 不存在'],
  ["can't read {} ({})", '无法读取 {1}（{2}）'],
  ['Written outside the folder: {}.', '写到了文件夹之外：{1}。'],
  ['{} is still empty.', '{1} 仍然是空的。'],
  ['{} are free.', '剩余 {1}。'],
  ['{} is valid until {}.', '{1} 的有效期至 {2}。'],
  ['In {}, {} leads to {}.', '在 {1} 中，{2} 指向 {3}。'],
  ['{} contains {}.', '{1} 含有 {2}。'],
];

/** Only for the variable parts, in which they join names. */
const JOINS = [
  [' and ', ' 和 '],
  [' or ', ' 或 '],
] as const;
const NAMES = /^\S+( (and|or) \S+)+$/;
/** Matching a longer text could take long. */
const LENGTH_MAX = 2000;

const PATTERNS = DETAILS.map(([english, chinese]) => {
  const parts = english.split('{}').map(part => part.replace(/[$()*+.?[\\\]^{|}]/g, '\\$&'));
  return [new RegExp(`^${parts.join('(.*?)')}$`, 's'), chinese] as const;
});

export function detail(text: string): string {
  if (text.length > LENGTH_MAX) return text;
  if (NAMES.test(text)) return JOINS.reduce((all, [from, to]) => all.replaceAll(from, to), text);
  for (const [pattern, chinese] of PATTERNS) {
    const parts = pattern.exec(text);
    if (parts !== null)
      return chinese.replace(/\{(\d)(\*?)\}/g, (_, n, isNested) =>
        isNested ? detail(parts[n]!) : parts[n]!,
      );
  }
  return text;
}
