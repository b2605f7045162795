// What a language has to say. Lessons have one text for each stop, the first of them before anything
// has happened. `code` stands between backticks.

import type { Message } from '../../src/core/engine/raft/messages.ts';
import type { RoleName } from '../../src/core/engine/raft/report.ts';
import type { Rule } from '../../src/core/engine/raft/trace.ts';
import type { BrokenGroup, BrokenRule } from '../broken.ts';
import type { Property, Size } from '../engine/frame.ts';
import type { ProblemName } from '../engine/problem.ts';
import type { LogWords } from './log-words.ts';
import type { Remarker } from './remarks.ts';

export interface Question {
  readonly text: string;
  readonly answers: readonly string[];
  /** The place of the right answer. */
  readonly right: number;
  readonly why: string;
}

export interface SceneWords {
  readonly say: string;
  readonly ask?: Question;
}

export interface LessonWords {
  readonly title: string;
  /** What one can tell afterwards. */
  readonly goal: string;
  readonly scenes: readonly SceneWords[];
}

export interface Words {
  readonly lessons: Readonly<Record<string, LessonWords>>;
  readonly groups: readonly (readonly [name: string, lessons: readonly string[]])[];
  readonly roles: Readonly<Record<RoleName | 'down', string>>;
  readonly rules: Readonly<Record<Rule, string>>;
  readonly properties: Readonly<Record<Property, string>>;
  readonly messages: Readonly<Record<Message['kind'], string>>;
  readonly sizes: Readonly<Record<Size, string>>;
  /** Settings of the core, as the table of what is real names them. */
  readonly switches: Readonly<Record<'preVote' | 'checkQuorum' | 'noop' | 'timers', string>>;
  /** What each planted bug leaves out. */
  readonly broken: Readonly<Record<BrokenRule, string>>;
  readonly brokenGroups: Readonly<Record<BrokenGroup, string>>;
  readonly ui: Readonly<Record<UiWord, string>>;
  readonly problems: Readonly<Record<ProblemName, string>>;
  readonly said: Sentences;
  readonly log: LogWords;
  readonly remark: Remarker;
}

/** Sentences about a step. `who` and `from` are names of servers. */
export interface Sentences {
  found(step: number, runs: number): string;
  /** Of a log that was not read to its end. */
  unread(line: number, text: string): string;
  untold(fields: string): string;
  unseen(servers: string): string;
  lacking(line: number, server: string): string;
  logCut(line: number): string;
  logRead(servers: number, steps: number): string;
  goal(text: string): string;
  step(n: number, ms: number): string;
  begin(): string;
  leads(who: string, term: number, commit: number): string;
  answeredBy(server: string): string;
  areDown(who: string): string;
  heartbeat(who: string): string;
  timeout(who: string): string;
  otherTimer(who: string): string;
  disk(who: string): string;
  receives(who: string, message: string, from: string): string;
  becomes(role: string, term: number): string;
  enters(term: number): string;
  votes(who: string): string;
  refuses(): string;
  appends(count: number, last: number): string;
  drops(first: number): string;
  commits(index: number): string;
  restores(index: number): string;
  acts(act: string, who: string, other: string): string;
}

export type UiWord =
  | 'title'
  | 'subtitle'
  | 'lessons'
  | 'next'
  | 'back'
  | 'play'
  | 'pause'
  | 'stepSize'
  | 'position'
  | 'cluster'
  | 'logs'
  | 'time'
  | 'happened'
  | 'language'
  | 'theme'
  | 'share'
  | 'shared'
  | 'verified'
  | 'badLink'
  | 'differs'
  | 'answerFirst'
  | 'right'
  | 'notQuite'
  | 'nextLesson'
  | 'paths'
  | 'lessonPath'
  | 'yours'
  | 'server'
  | 'message'
  | 'links'
  | 'crash'
  | 'restart'
  | 'timeoutNow'
  | 'cutOff'
  | 'healAll'
  | 'put'
  | 'read'
  | 'snapshot'
  | 'wipe'
  | 'drop'
  | 'delay'
  | 'repeat'
  | 'whatIf'
  | 'term'
  | 'committed'
  | 'applied'
  | 'uncommitted'
  | 'notDurable'
  | 'conflict'
  | 'nextMatch'
  | 'snapshotTo'
  | 'halted'
  | 'clients'
  | 'waiting'
  | 'done'
  | 'refused'
  | 'lost'
  | 'unknown'
  | 'broken'
  | 'mistaken'
  | 'ended'
  | 'loading'
  | 'failed'
  | 'keys'
  | 'break'
  | 'searching'
  | 'notFound'
  | 'logFile'
  | 'pattern'
  | 'patternHelp'
  | 'readLog'
  | 'soundLog'
  | 'notBroken'
  | 'brokenLog'
  | 'sound'
  | 'soundRun'
  | 'harm'
  | 'quiet'
  | 'faults'
  | 'isOn'
  | 'isOff'
  | 'damaged'
  | 'logStays'
  | 'logLeft'
  | 'fileBegins'
  | 'reading'
  | 'founding'
  | 'serverCount'
  | 'messageDelay'
  | 'messageLoss'
  | 'electionTimeout'
  | 'timingHelp'
  | 'breakIt'
  | 'labFailed'
  | 'history'
  | 'namedEntries'
  | 'preVote'
  | 'checkQuorum'
  | 'skip'
  | 'stepOn'
  | 'stepBack'
  | 'touch'
  | 'ownRun'
  | 'noLeader'
  | 'toLesson'
  | 'figure2'
  | 'figure13'
  | 'thesis'
  | 'disobeyed'
  | 'departs'
  | 'concedes'
  | 'undecided'
  | 'takenOut'
  | 'clearLog'
  | 'startCluster'
  | 'toRun'
  | 'run'
  | 'stop';
