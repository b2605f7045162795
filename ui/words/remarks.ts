// The core and the checker remark on a step in terse English, with servers as numbers. Here are those remarks as
// the page says them. In a pattern, `#` is a number, `@` a server's number and `*` any text; `$1` is the first of them.

import type { RefusalReason } from '../../src/core/engine/raft/messages.ts';

type Remark = readonly [pattern: string, zh: string, en?: string];

const QUIET = ' for # ms, while all servers run and reach each other';
const COUNTED = '@ has counted acknowledgements up to # in term #';

const REFUSALS: Readonly<Record<RefusalReason | 'down', readonly [zh: string, en: string]>> = {
  down: ['服务器已宕机', 'the server is down'],
  stopped: ['服务器已停止', 'the server has stopped'],
  noLeader: ['它不知道谁是领导者', 'it knows no leader'],
  notLeader: ['领导者已变更', 'the leader has changed'],
  overloaded: ['领导者过载', 'the leader is overloaded'],
  transferring: ['正在移交领导权', 'the leader is handing over'],
  tooLarge: ['命令太大', 'the command is too large'],
  changeInProgress: ['另一次成员变更尚未完成', 'another change is in progress'],
  notReady: ['领导者在本任期还没有提交', 'the leader has not committed in its term'],
  configMismatch: ['成员已变更', 'the members have changed'],
  invalidChange: ['变更无效', 'the change is invalid'],
  learnerBehind: ['学习者还没有追上', 'the learner has not caught up'],
};

const REMARKS: readonly Remark[] = [
  ['term #', '任期 $1'],
  ['term # of @', '$2 的任期是 $1', '$2 is in term $1'],
  ['term # is older than #', '任期 $1 小于当前任期 $2'],
  ['would they vote in term #?', '任期 $1 能得到选票吗？'],
  ['@ does not vote for this node', '$1 没有投票给它'],
  ['granted', '同意投票'],
  ['voted for @ in term #', '任期 $2 的票已投给 $1'],
  [
    'its log ends at #/#, this one at #/#',
    '候选人的日志止于条目 $2（任期 $1），自己的止于条目 $4（任期 $3）',
    "the candidate's log ends with entry $2 of term $1, this one with entry $4 of term $3",
  ],
  ['@ asks as well, and goes first', '$1 也在询问，让它先选'],
  ['@ ignored: leader @ is heard', '仍能收到领导者 $2 的消息，不理会 $1'],
  ['@ leads term #', '$1 是任期 $2 的领导者'],
  ['heartbeat', '心跳'],
  ['no entry #, the log ends at #', '没有条目 $1，日志止于 $2'],
  ['entry # has term #, not #', '条目 $1 的任期是 $2，不是 $3'],
  [
    '@ rejects prev #, next #',
    '$1 的条目 $2 不匹配，改从 $3 开始发送',
    '$1 does not match at entry $2, so entry $3 is sent next',
  ],
  ['not committed: entry term #, current term #', '不提交：条目属于任期 $1，当前任期是 $2'],
  ['offset #, # bytes', '偏移 $1，共 $2 字节'],
  ...Object.entries(REFUSALS).flatMap(([reason, [zh, en]]): Remark[] => [
    [reason, zh, en],
    [`refused: ${reason}`, `已拒绝：${zh}`, `refused: ${en}`],
  ]),
  ['the joint configuration is committed: leave it', '联合配置已提交，转入新配置'],
  ['not in the committed configuration', '不在已提交的配置中'],
  ['the read waits for the first commit of the term', '读取要等本任期的第一次提交'],
  ['to @', '交给 $1'],
  ['@ hands over', '$1 移交领导权'],
  ['@ did not take over: proposals go on', '$1 没有接任，继续接受命令'],
  ['@ has the whole log: it may campaign', '$1 已有完整日志，可以参选'],
  ['@ and @ both lead term #', '$1 和 $2 都是任期 $3 的领导者'],
  [`${COUNTED}, this node is in term #`, '$1 在任期 $3 收到过它对条目 $2 的确认，它却还在任期 $4'],
  [
    `${COUNTED}, the log ends at #/#`,
    '$1 在任期 $3 收到过它对条目 $2 的确认，它的日志却止于 $4',
    '$1 has counted acknowledgements up to $2 in term $3, and the log ends with entry $4',
  ],
  ['* and * both lead term #', '$1 和 $2 都是任期 $3 的领导者'],
  ['leader * replaces its entry #', '领导者 $1 改写了自己的条目 $2'],
  [
    '* leads term # without entry #, which was committed in term #',
    '$1 当选任期 $2 的领导者，却缺少任期 $4 已提交的条目 $3',
  ],
  [
    'entry # of term # in the log of * follows an entry of term #, elsewhere one of term #',
    '$3 的条目 $1（任期 $2）前面是任期 $4 的条目，别处却是任期 $5 的',
  ],
  [
    'entry # of term # in the log of * is *, elsewhere *',
    '$3 的条目 $1（任期 $2）是 $4，别处却是 $5',
  ],
  ['* commits * at index #, where * was committed', '$1 在索引 $3 提交了 $2，而那里已提交过 $4'],
  [
    '* answers * without entry #, which was answered before',
    '$1 答复 $2 时缺少此前已答复过的条目 $3',
  ],
  ['* loses entry #, which it has acknowledged to *', '$1 丢失了已向 $3 确认过的条目 $2'],
  [
    '* acknowledges entry # to *, although their logs differ there',
    '$1 向 $3 确认了条目 $2，可两份日志在那里并不一致',
  ],
  [
    '* counts entry # for *, which has not acknowledged it',
    '$1 认为 $3 已存储条目 $2，可它并未确认过',
  ],
  [
    '* stops for good, because * says that it has acknowledged entry #, which it lacks',
    '$1 永久停止：$2 说它确认过条目 $3，而它没有这个条目',
  ],
  ['* stops for good, because * contradicts its state', '$1 永久停止：$2 与它的状态矛盾'],
  ['* applies entry # after entry #', '$1 在条目 $3 之后应用了条目 $2'],
  [
    'a leader has stored its own vote',
    '它就要成为领导者，自己的选票却不在磁盘上。重启后它可能在同一任期再投一票，从而破坏 Election Safety',
    'it is about to lead, and its own vote is not on disk. After a restart it could vote again in this term, and break Election Safety',
  ],
  [
    'a committed entry is in the log',
    '它就要提交日志里没有的条目，这会破坏 State Machine Safety',
    'it is about to commit an entry that its log lacks, which would break State Machine Safety',
  ],
  [
    'a follower accepts only what this leader has sent',
    '跟随者确认了这个领导者没有发送过的条目。据此提交会破坏 Leader Completeness',
    'a follower acknowledges entries that this leader has not sent. A commit by that count would break Leader Completeness',
  ],
  [`nobody leads${QUIET}`, '服务器和链路都正常，却有 $1 毫秒没有领导者'],
  [
    `a change of members does not end${QUIET}`,
    '服务器和链路都正常，成员变更却过了 $1 毫秒仍未完成',
  ],
  [`* does not answer *${QUIET}`, '服务器和链路都正常，$1 却过了 $3 毫秒仍未答复 $2'],
  [`* lacks committed entries${QUIET}`, '服务器和链路都正常，$1 却过了 $2 毫秒仍缺少已提交的条目'],
];

const SLOT = /[#@*]/g;
const KNOWN = REMARKS.map(([pattern, zh, en]) => {
  const source = pattern
    .replace('?', '\\?')
    .replace(SLOT, slot => (slot === '*' ? '(.+?)' : '(\\d+)'));
  const same = pattern.split(SLOT).reduce((text, piece, i) => `${text}$${i}${piece}`);
  return { form: new RegExp(`^${source}$`), slots: pattern.match(SLOT), zh, en: en ?? same };
});

export type Remarker = (text: string, nameOf?: (id: number) => string) => string;

/** A remark that is not known here stays as it is. */
export function remarkerFor(language: 'en' | 'zh'): Remarker {
  return (text, nameOf = id => `S${id}`) => {
    const known = KNOWN.find(({ form }) => form.test(text));
    if (known === undefined) return text;
    const values = known.form.exec(text)!;
    return known[language].replace(/\$(\d)/g, (_, place: number) =>
      known.slots![place - 1] === '@' ? nameOf(Number(values[place])) : values[place]!,
    );
  };
}
