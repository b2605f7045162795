// The meanings and advice of src/shared/health/catalogue.ts in Chinese.

import type { Problem, ProblemName } from '../../../src/shared/console/api.ts';
import type { AdviceKind } from './en.ts';

/** The advice for a library follows that for a server, where they differ. */
type Entry = readonly [meaning: string, advice: string, libraryAdvice?: string];

const COMPACT = '为避免再次发生，请设置 --auto-compaction-retention 或调大 --quota-backend-bytes。';
const FOR_GROUP = '请查找这些任务的共同原因。命令会列出任务，有问题的排在前面。';
const ON_MACHINE = '请在该成员所在的机器上运行命令。';

const PROBLEMS: Record<ProblemName, Entry> = {
  NO_QUORUM: [
    '无法连通多数投票成员，写入和线性一致读都会失败。',
    '请启动已停止的成员，或修复网络。如果多数磁盘已永久丢失，请停止一个幸存成员，并对它的数据目录运行命令：它不会做任何改动，只会说明如何恢复。',
    '请启动已停止的节点，或修复网络。当服务发现不再列出丢失的实例后，其余实例会自动组成新集群。固定 id 的节点在多数磁盘永久丢失时需要调用 recoverCluster()。',
  ],
  NO_LEADER: [
    '多数投票成员在运行，但没有已知的领导者，写入会失败。',
    '选举通常需要一两秒。如果持续更久，请检查成员之间的连接和它们的日志。',
  ],
  NOT_JOINED: [
    '该成员正在等待加入或组成集群，不处理任何请求。它可能仍有数据。',
    '该成员的日志会说明它在等待什么，以及该怎么做。',
  ],
  MEMBER_STOPPED: [
    '该成员已被关闭或发生故障，不再参与集群。',
    '如果是故障，请排除日志中指出的原因，然后重启进程。',
  ],
  MEMBER_UNREACHABLE: [
    '该成员没有响应：它已停止，或与网络断开。',
    '请启动该成员，或修复它的网络。命令可检查它的端口。只有在它永久丢失时，才用 kontiki member remove 移除它并添加新成员。',
    '请启动该节点，或修复它的网络。丢失的实例会被自动替换。固定 id 的节点永久丢失时，请调用 node.members.remove()；使用 joinCluster() 时，请改用空卷启动它。',
  ],
  LINK_DOWN: [
    '该成员无法向一个正在运行的对端发送消息，因此双方都不能领导对方。',
    `请检查防火墙、网络策略、对端地址，以及双方的密钥或证书。${ON_MACHINE}`,
  ],
  LINK_ONE_WAY: [
    '该成员无法连接对端，正在使用对端建立的连接。',
    `请在防火墙或网络策略中放行对端的端口，并检查它的地址。${ON_MACHINE}`,
  ],
  MEMBER_LAGGING: [
    '该成员远远落后于领导者，它的读取会变慢或过时。',
    '刚启动的成员会自行追上。否则请检查它的磁盘、CPU 和网络。',
  ],
  LEADER_FLAPPING: [
    '领导者频繁变更，每次变更时写入都会暂停。',
    '请排查磁盘过慢、CPU 限流和丢包。网络较慢时请调大 --election-timeout。',
    '请排查事件循环阻塞、CPU 限流和丢包。可以让节点使用独立线程，或调大 electionMs。',
  ],
  DISK_STALLED: [
    '该成员的一次磁盘写入迟迟没有完成，因此它不再确认新条目。',
    '请检查存储卷及其延迟。写入完成后该成员会继续工作。',
  ],
  DATABASE_FULL: [
    '数据库已占满配额或存储卷，增加数据的写入会失败。',
    `请删除不需要的键，再用命令丢弃历史。写入会自动恢复。删除之后请从 kontiki status -o table 获取新的修订号：较早的修订号不会释放已删除的键。${COMPACT}`,
  ],
  DATABASE_NEARLY_FULL: ['数据库接近配额，达到配额后写入会失败。', `请用命令丢弃历史。${COMPACT}`],
  DISK_NEARLY_FULL: [
    '该成员的存储卷快满了，或已放不下数据的副本。没有可用空间时它无法写入。',
    `请扩容存储卷，或删除其中的其他文件。${ON_MACHINE}`,
  ],
  CLOCK_SKEW: [
    '该成员的时钟与其他成员相差超过一分钟，时间戳、定时任务和备份日期可能有误。',
    '请同步所有成员所在机器的时钟，例如使用 NTP。',
  ],
  DATA_DIVERGED: [
    '该成员的数据与其他成员不一致，它的应答可能是错误的。',
    '请先从两边各复制一份数据目录。若以其他成员的数据为准，请停止该成员，移走它的目录，再重新启动。',
    '请确认 apply() 是确定性的。然后移走该节点的数据目录，并用 rejoin: true 启动它。',
  ],
  SET_ASIDE_UNVERIFIED: [
    '该成员已被替换，但无法证明集群拥有其旧文件中的全部写入。',
    '如果没有成员从卷的旧副本启动过，也没有做过恢复，请删除详情中的目录；否则请先将它复制到别处。如需原地保留，只删除其中的 UNVERIFIED 文件即可。',
  ],
  TWO_CLUSTERS: [
    '部分成员属于另一个集群，或者本集群已被另一个集群取代。两边都可能有对方缺少的写入。',
    '请选定一个集群。停止另一个集群的成员，移走它们的数据目录，然后重新启动。',
    '如果它们是两个环境，请为每个环境指定各自的备份位置。否则，实例会尽可能自行并入其中一个集群。使用固定 id 时请选定一个集群：停止另一个集群的节点，移走它们的数据目录，然后重新启动。',
  ],
  BACKUP_FAILING: [
    '无法写入备份或恢复记录，丢失的写入可能比计划的更多。',
    '请检查 --backup-dir 和 --backup-command；备份会自动重试。在此期间可以用命令手动备份。',
    '请确认存储可以访问且有剩余空间。保存会自动重试。',
  ],
  RESTORE_IGNORED: [
    '该成员被设置为恢复某个备份，但它的集群持有的是其他数据。',
    '如需回到该备份，请按详情中的步骤操作；否则请移除 --restore-from。',
    '如需回到该备份，请按详情中的步骤操作；否则请移除 backups.restoreFrom。',
  ],
  CERTIFICATE_EXPIRING: [
    '该成员的证书即将过期或已经过期，届时新连接会失败。',
    '请续签证书并替换证书文件。',
  ],
  VERSIONS_MIXED: [
    '成员运行的版本不同，新功能暂不启用。',
    '请逐个更新其余成员。命令会显示进度，加上 --finish 则完成升级。',
    '部署期间这是正常的。否则请更新其余节点。',
  ],
  STATE_FROM_NEWER_VERSION: [
    '该节点恢复了较新版本状态机的状态，可能读取有误。',
    '如果快照的结构没有变化，则没有问题。否则请升级该节点，并以 rejoin: true 从空目录启动；如果所有节点都已回滚，请从备份恢复。请在较新版本中声明 snapshotReadableFrom。',
  ],
  VERSIONS_DISAGREE: [
    '状态机的两个版本对同一条命令给出了不同的结果。',
    '如果这是有意的修改，请完成部署。否则请比较各节点的状态，并用 checkUpgrade() 测试这两个版本。',
  ],
  STATE_DIFFERS: [
    '该节点的状态或结果与其他节点不同，因此应答可能有误。',
    '请在所有节点上运行同一个确定性的程序，然后运行 kontiki repair --keep NAME 或调用 node.repair({ keep: ID })，指定状态正确的节点。没有磁盘的副本会自行修复。',
  ],
  ANSWERS_DIFFERED: [
    '没有磁盘的副本曾依据不同的状态应答调用方。它们现已一致，但当前状态可能与部分应答矛盾。',
    '请对照存储中另存的状态检查数据，并用命令加以更正。然后运行 kontiki repair --keep NAME 或调用 node.repair({ keep: node.id }) 来确认。',
  ],
  MACHINE_STALLED: [
    '该节点的程序无法应用某条命令。它不再处理调用，但在法定人数需要它时会继续投票。',
    '请部署能够应用该命令的程序，例如上一个版本。如果该命令在等待迁移，也可以完成本次部署。',
  ],
  REPLAY_DIFFERS: [
    '该节点启动时重放了旧命令，得到的结果与调用方当时收到的不同。',
    '请检查数据；如果其他节点的状态仍然正确，请使用 node.repair()。若接受当前状态，重启该节点即可。每次部署前请等待 close() 完成，这样新代码就不会重放旧命令。',
  ],
  STATE_UNSAVABLE: [
    '该节点无法保存其状态。日志保留了所有命令，因此数据没有丢失。',
    '请修正详情中指出的问题。如果某个值无法编码，请部署一个在该位置只存放普通数据的版本。',
  ],
  KEYS_FORGOTTEN: [
    '幂等键表已满，最近一小时内有键被提前丢弃。此后的重试会被再次应用。',
    '请先完成 Kontiki 的升级。只为需要的命令使用幂等键；也可以把键保存在自己的状态中。',
  ],
  MIGRATION_PENDING: [
    'SQLite 状态机的一个迁移或新命令已失败，或已等待十分钟。依赖它的调用会被拒绝。',
    '请在每个成员上部署同一个程序，并启动或移除已停止的成员。失败的迁移不会改变任何数据：请修正迁移或数据，然后逐个重启节点。',
  ],
  WRITE_LOCK_HELD: [
    '一个事务等待数据库的写锁（或一个迁移排队等待）已超过 5 秒。读取不受影响。',
    '已声明的长时间持锁（例如迁移）会自行结束。如果持锁的节点已停止，启动该节点可以更早结束等待。否则请不要在事务中执行耗时的操作；过载时请限制并发请求数。',
  ],
  ROLLBACK_MISSING: [
    '一个数据库连接拒绝所有写入，因为它用 BEGIN 开始的事务已失败，且之后没有 ROLLBACK。读取不受影响。',
    '请在该连接上发送 ROLLBACK，或重启其进程。在程序中请用 transaction() 代替 BEGIN。',
  ],
  APPLICATION_DOWN: [
    'kontiki run 的应用没有在任何节点上提供服务，请求正在等待。',
    '如果应用没有很快恢复服务，请在控制台或 kontiki status 中查看其启动的响应，以及之前的启动失败的原因和应用最后的输出。',
  ],
  RELEASE_FAILED: [
    '该节点上应用的新发布版本运行失败，因此节点未就绪。',
    '请部署修正后的版本或上一个版本，或重启该节点以重试。控制台和 kontiki status 会列出这次失败及应用最后的输出。',
  ],
  ROLLOUT_UNFINISHED: [
    '拥有可运行的应用发布版本的节点太少，这些节点一旦故障，请求就会等待。',
    '滚动部署期间这是正常现象。否则请完成部署，或用上一个版本重启这些节点。',
  ],
  FILE_SET_ASIDE: [
    '该节点在 --dir 或 --file 的路径上发现了不属于本集群的数据，并已将其移走。',
    '如果这是你需要的数据，请用 kontiki replace 载入它。之后请将其删除，或把它移到别处。',
  ],
  APPLICATION_CRASHING: [
    '应用在该节点上接连退出，每次都没有持续服务 30 秒。每次重启期间请求都要等待。',
    '控制台和 kontiki status 会列出故障以及应用最后的输出。请修复原因，并部署该版本。',
  ],
  FILE_SLOWS_ANSWERS: [
    '应用的这个文件出现在大多数复制批次中。响应要等之前的所有改动复制完成后才能发出，因此该文件拖慢了响应。',
    '如果它是日志或缓存，请为它加上 --ignore 并逐个重启节点，或让应用把它写到别处。被忽略的文件既不复制也不备份，因此不要忽略数据。',
  ],
  WRITE_UNREPORTED: [
    '应用的一个文件发生了改动，但系统没有报告相应的事件。该改动现已复制，但如果在此之前发生故障转移，它就会丢失。',
    '常见原因是 --dir 之外的硬链接，或另一台机器上的写入者。请让所有程序都在活动节点上通过 --dir 中的路径写入该文件。应用下次启动后此问题即消失。',
  ],
  FOLDER_CHECK_SLOW: [
    '每个响应都要等待对 --dir 中可能以写入方式打开的文件的检查，而这项检查已经变慢。',
    '请逐个节点把 --dir 移到 ext4 之类的文件系统上。如果已经如此，请以 root 或文件所有者的身份运行启动器，或让应用少打开一些文件。',
  ],
  FOLDER_EMPTY: [
    '应用正在提供服务，但 --dir 中没有任何被复制的文件。它很可能把数据保存在别处，故障转移时这些数据会丢失。',
    '请把应用自己的数据路径变量或参数设为 --dir 的路径。如果它只是还没有保存任何数据，写入第一个文件后此问题即消失。',
  ],
  FOLDER_PATHS_DIFFER: [
    '不同机器上的成员使用了不同的 --dir 路径。如果应用保存了该路径，故障转移后它会到错误的位置查找文件。',
    '请在所有机器上为 --dir 使用相同的路径。逐个停止节点，把 DIR.kontiki 移到新位置，再用新路径启动该节点。',
  ],
  FOLDER_PATH_STORED: [
    '一个被复制的文件包含某个节点的 --dir 路径，而其他节点的路径不同。在那些节点上，应用可能写到文件夹之外，故障转移时这些数据会丢失。',
    '请让应用保存相对路径，或让每个节点在各自的容器或机器上以相同的路径运行。如果应用从不使用所保存的路径，请加上 --allow-stored-path 并逐个重启节点。',
  ],
  LINK_LEAVES_FOLDER: [
    '--dir 中的一个符号链接指向文件夹之外的可写位置。被复制的只有链接本身，因此故障转移时应用写到那里的数据会丢失。',
    '请在活动节点上用链接所指向的文件替换该链接。如果这些文件可以丢失，请为目标的绝对路径加上 --ignore 并逐个重启节点。',
  ],
  PORT_BLOCKED: [
    '该节点无法连接另一个正在运行的节点的客户端端口。当那个节点是活动节点时，本节点的请求会等待，本节点也不会就绪。',
    '请在防火墙或网络策略中允许各节点访问彼此的 --port，并检查那个节点的 HOST。',
  ],
  SIZE_MISMATCH: [
    '集群的成员与声明的成员不一致。',
    '请启动缺少的成员，或修正声明的列表。在 Kubernetes 上请用 helm upgrade 而不是 kubectl scale 调整规模。',
    '请启动已声明的成员。要调整规模，请运行 kontiki member scale-down --keep NAME,...，并把新列表交给每个成员。',
  ],
  JOB_FAILING: [
    '该任务的上次运行失败了。',
    '命令会显示最近几次运行的错误。排除原因后请再次运行任务。',
  ],
  MEMBER_ERROR: ['运行 etcd 或旧版本的成员报告了一个没有名称的错误。', '请查看该成员的日志。'],
  WRITES_STALLED: [
    '领导者已有五秒没有完成任何待处理的写入。',
    '请查看领导者的日志。读取或删除大量键的条目需要较长时间，应用完成后写入会继续。',
    '请确认 apply()、snapshot() 或被阻塞的事件循环没有拖住领导者。',
  ],
  INSTANCES_LEFT_OUT: [
    '列出的实例拒绝连接。如果它们正在运行，可能已组成另一个集群。',
    '请开放它们的对等端口，或将它们从服务发现中移除。',
  ],
  CHECKPOINT_FAILING: [
    '检查点保存失败。日志保留了所有写入，但会不断增长；新集群在保存检查点之前不接受写入。',
    '请确认存储可以访问且有剩余空间，在此之前保持实例运行。保存会自动重试。',
  ],
  STANDBY: [
    '该实例无法连接已列出的对等实例或租约持有者，因此其调用经由检查点存储完成，耗时更长。',
    '请确认网络策略允许对等端口，且所有实例使用相同的密钥。',
  ],
  JOURNAL_FAILING: [
    '领导者无法写入检查点存储中的日志，因此写入、锁和任务都在等待。',
    '请确认存储可以访问且有空间。写入会自动重试。',
  ],
  STORE_LOST_DATA: [
    '检查点存储在最近十分钟内丢失了数据。正在运行的集群会重新保存其状态。',
    '请查明是什么删除了表、清空了目录或还原了数据库。如果当时没有实例在运行，状态就会丢失。',
  ],
  LEASE_FAILING: [
    '该实例无法在检查点存储中续期集群的租约。',
    '请确认该实例可以访问存储。续期会自动重试。',
  ],
  LEASE_EXPIRED: [
    '领导者无法确定集群仍持有租约，因此不确认任何写入。',
    '请恢复对检查点存储的访问，集群随后会自动继续。',
  ],
  LOCKS_DELAYED: [
    '该集群接替了另一个集群，后者的锁可能仍被持有，因此锁和任务需要等待。',
    '等待会自行结束。较短的 ttlMs 可以缩短等待。',
  ],
  JOB_HUNG: [
    '该任务的一次运行耗时远超平常，阻塞了之后的所有运行。',
    '请用命令取消这次运行。为避免再次发生，请为任务设置 timeoutMs。',
  ],
  JOB_NOT_RUNNING: [
    '没有任何运行中的节点注册了该任务的函数，因此它不会运行。',
    '请启动一个用此名称调用 schedule() 的节点，或用其处理器名称调用 schedules.handle() 的节点。如果任务已废弃，请调用 node.schedules.remove()。命令会显示它上次在哪里运行。',
  ],
  ALARM: [
    '该成员报告了一个告警。',
    '请查明告警的原因。在告警解除之前写入可能被拒绝；原因消除后请用命令解除告警。',
    '请按照告警内容处理。该节点的日志中有更多信息。',
  ],
};

/** The advice under `kontiki run`, where it differs from a library's. */
const UNDER_RUN: Partial<Record<ProblemName, string>> = {
  NO_QUORUM:
    '请启动已停止的节点，或修复网络。如果多数磁盘已永久丢失，请从一个节点恢复：docs/operate/recovery.md。',
  MEMBER_UNREACHABLE:
    '重启期间这是正常现象。否则请启动该节点，或修复它的网络。如果它无法启动，请参阅 docs/operate/recovery.md。',
  LEADER_FLAPPING:
    '请排查磁盘过慢、CPU 限流和丢包。机器较慢时请在所有节点上调大 --election-timeout。',
  WRITES_STALLED: '请检查各节点的磁盘和 CPU，以及节点之间的网络。',
  BACKUP_FAILING:
    '请确认所有节点的 KONTIKI_BACKUP 相同，且该存储桶或目录可以访问、接受节点的凭据并有剩余空间。保存会自动重试。',
};

/** A problem that only a newer member knows stays in English. */
export function explain(problem: Problem, kind: AdviceKind): Pick<Problem, 'meaning' | 'advice'> {
  const entry = PROBLEMS[problem.name] as Entry | undefined;
  if (entry === undefined) return problem;
  const [meaning, advice, libraryAdvice = advice] = entry;
  if (problem.count !== undefined) return { meaning, advice: FOR_GROUP };
  const underRun = kind === 'run' && UNDER_RUN[problem.name];
  return { meaning, advice: underRun || (kind === 'server' ? advice : libraryAdvice) };
}
