// A step in words: what came, and what came of it.

import type { Step } from '../engine/frame.ts';
import { type Act, changeText } from '../engine/run.ts';
import { nameOf, shown, words } from './store.ts';

/** What happened, in one sentence. */
export function causeOf({ cause, node, rules }: Step): string {
  const { said, messages } = words.value;
  const who = nameOf(node);
  switch (cause.kind) {
    case 'begin':
      return said.begin();
    case 'disk':
      return said.disk(who);
    case 'act':
      return actText(cause.act);
    case 'line':
      return `${cause.line}: ${cause.text}`;
    case 'timer':
      if (rules.some(({ rule }) => rule === 'Lead1')) return said.heartbeat(who);
      return rules.some(({ rule }) => rule === 'Fol2' || rule === 'Cand4')
        ? said.timeout(who)
        : said.otherTimer(who);
    case 'message': {
      const { from, to, kind } = cause.flight;
      return said.receives(nameOf(to), messages[kind], nameOf(from));
    }
  }
}

export function actText(act: Act): string {
  const { said } = words.value;
  if (act.do === 'split') {
    // A server in no group is alone.
    const alone = shown.value!.frame.servers.filter(({ id }) => !act.groups.flat().includes(id));
    const groups = [...act.groups, ...alone.map(({ id }) => [id])];
    const sides = groups.map(group => group.map(nameOf).join(' ')).join(' | ');
    return said.acts(act.groups.length === 0 ? 'apart' : 'split', '', sides);
  }
  if (act.do === 'cut' || act.do === 'join') {
    return said.acts(act.do, nameOf(act.from), nameOf(act.to));
  }
  const who = 'at' in act ? nameOf(act.at) : '';
  return said.acts(act.do, who, otherOf(act));
}

function otherOf(act: Act): string {
  if (act.do === 'put') return act.command;
  if (act.do === 'get') return act.key;
  if (act.do === 'register') return act.client;
  if (act.do === 'members') return changeText(act.changes);
  return act.do === 'transfer' ? nameOf(act.to) : '';
}

/** What became of the server, a short sentence for each change. */
export function effectsOf({ was, now, node, rules }: Step): string[] {
  const { said, roles } = words.value;
  if (was === null || now === null) return [];
  const effects: string[] = [];
  if (was.role !== now.role) effects.push(said.becomes(roles[now.role], now.term));
  else if (was.term !== now.term) effects.push(said.enters(now.term));
  const hasVoted = now.votedFor !== 0 && (was.votedFor !== now.votedFor || was.term !== now.term);
  if (hasVoted && now.votedFor !== node) effects.push(said.votes(nameOf(now.votedFor)));
  if (rules.some(isRefusal)) effects.push(said.refuses());
  if (rules.some(({ rule }) => rule === 'IS8'))
    return [...effects, said.restores(now.appliedIndex)];
  const dropped = rules.find(({ rule }) => rule === 'AE3');
  const first = Number(/entry (\d+)/.exec(dropped?.note ?? '')?.[1] ?? 0);
  if (first > 0) effects.push(said.drops(first));
  const kept = first > 0 ? first - 1 : was.last.index;
  if (now.last.index > kept) effects.push(said.appends(now.last.index - kept, now.last.index));
  if (now.commitIndex > was.commitIndex) effects.push(said.commits(now.commitIndex));
  return effects;
}

/** The fields of Figure 2 that are not what they were. */
export function changesOf({
  was,
  now,
}: Step): readonly (readonly [name: string, change: string])[] {
  if (was === null || now === null) return [];
  const vote = (id: number) => (id === 0 ? '–' : nameOf(id));
  const fields = [
    ['currentTerm', was.term, now.term],
    ['votedFor', vote(was.votedFor), vote(now.votedFor)],
    ['commitIndex', was.commitIndex, now.commitIndex],
    ['lastApplied', was.appliedIndex, now.appliedIndex],
    ['log', was.last.index, now.last.index],
  ] as const;
  return fields
    .filter(([, before, after]) => before !== after)
    .map(([name, before, after]) => [name, `${before} → ${after}`]);
}

function isRefusal({ rule, note }: Step['rules'][number]): boolean {
  return ['AE1', 'AE2', 'RV1', 'IS1'].includes(rule) || (rule === 'RV2' && note !== 'granted');
}
