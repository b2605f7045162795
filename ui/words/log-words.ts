// What the page says of a log of another Raft, in both languages.

import type { Misstep } from '../engine/causes.ts';
import type { Meaning } from '../engine/lines/corrections.ts';
import type { Field } from '../engine/lines/parts.ts';

export interface LogWords {
  readonly howRead: string;
  readonly pointAt: string;
  readonly thisIs: string;
  readonly forget: string;
  readonly print: string;
  readonly meanings: Readonly<Record<Meaning | Field, string>>;
  readonly missteps: Readonly<Record<Misstep['kind'], (misstep: Misstep) => string>>;
  kinds(count: number): string;
  cause(line: number, didHarm: boolean): string;
  failed(line: number, text: string): string;
  unshown(server: string, index: number): string;
  unclear(line: number, text: string): string;
  unled(term: number): string;
}

export const EN_LOG: LogWords = {
  howRead: 'How the lines were read',
  pointAt: 'Click a word or number to say what it means. That holds for all lines of its kind.',
  thisIs: 'This means:',
  forget: 'Forget my corrections',
  print: 'Print this after each change, while you hold the lock, with the role as a word:',
  meanings: {
    server: 'server',
    term: 'term',
    role: 'role',
    vote: 'voted for',
    log: 'log',
    commit: 'commit',
    applied: 'applied',
    time: 'time',
    entry: 'entry',
    leader: 'is leader',
    candidate: 'is candidate',
    follower: 'is follower',
    carried: 'of a message',
    unclear: 'whose?',
    claim: 'who?',
    nothing: 'nothing of this server',
  },
  missteps: {
    votedTwice: ({ server, term, about: [first, second] }) =>
      `${server} votes for ${second} in term ${term}, and has voted for ${first} before. A server has one vote a term (§5.2).`,
    votedForStale: ({ server, about: [candidate] }) =>
      `${server} votes for ${candidate}, whose log is less up to date than its own (§5.4.1).`,
    committedOld: ({ server, term, about: [index] }) =>
      `${server} commits up to entry ${index}, which is older than its term ${term} (§5.4.2).`,
    committedAlone: ({ server, about: [index] }) =>
      `${server} commits entry ${index}, which no majority holds by the lines so far (§5.3).`,
  },
  kinds: count => `One line of each kind (${count})`,
  cause: (line, didHarm) => `${didHarm ? 'The cause is in' : 'Look at'} line ${line}: `,
  failed: (line, text) => `A test has failed, in line ${line}: \`${text}\``,
  unshown: (server, index) =>
    `${server} commits entry ${index}, and no line shows that entry in its log.`,
  unclear: (line, text) =>
    `Line ${line}: \`${text}\` may be about another server or does not say clearly who leads, so that part was left out. Click its words below to say what they mean.`,
  unled: term => `There are entries of term ${term}, and no line was read that names its leader.`,
};

export const ZH_LOG: LogWords = {
  howRead: '各行是怎样解析的',
  pointAt: '点击单词或数字，指明它的含义；同类的行都会照此解析。',
  thisIs: '它表示：',
  forget: '撤销我的更正',
  print: '每次状态变化后，在持锁时打印这一行（角色请打印成单词）：',
  meanings: {
    server: '服务器',
    term: '任期',
    role: '角色',
    vote: '投票给',
    log: '日志',
    commit: '已提交',
    applied: '已应用',
    time: '时间',
    entry: '条目',
    leader: '是领导者',
    candidate: '是候选人',
    follower: '是跟随者',
    carried: '消息的任期',
    unclear: '指谁？',
    claim: '是谁？',
    nothing: '与本服务器无关',
  },
  missteps: {
    votedTwice: ({ server, term, about: [first, second] }) =>
      `${server} 在任期 ${term} 已投票给 ${first}，却又投给了 ${second}。每个任期只能投一票（§5.2）。`,
    votedForStale: ({ server, about: [candidate] }) =>
      `${server} 把票投给了日志比自己旧的 ${candidate}（§5.4.1）。`,
    committedOld: ({ server, term, about: [index] }) =>
      `${server} 提交到了条目 ${index}，而该条目不属于它的任期 ${term}（§5.4.2）。`,
    committedAlone: ({ server, about: [index] }) =>
      `${server} 提交了条目 ${index}，但从此前各行看，它还没有复制到多数服务器（§5.3）。`,
  },
  kinds: count => `每类各列一行（${count}）`,
  cause: (line, didHarm) => `${didHarm ? '起因在' : '请检查'}第 ${line} 行：`,
  failed: (line, text) => `第 ${line} 行显示测试失败：\`${text}\``,
  unshown: (server, index) => `${server} 提交了条目 ${index}，但没有一行给出它日志中的这个条目。`,
  unclear: (line, text) =>
    `第 ${line} 行的 \`${text}\` 可能说的是另一台服务器，或者没有说清谁是领导者，这部分已略过。请点击下面的单词，指明它们的含义。`,
  unled: term => `日志里有任期 ${term} 的条目，但没有读到该任期的领导者是谁。`,
};
