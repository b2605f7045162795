// Plays a transcript of the members' core. Lines that begin with `>` are commands, several separated by `;`. Three
// seconds pass after each line, and below it stands what each node did. `>>` sets the scene without showing that.

import { encodeAddressBook } from '../../../../src/core/members/address-book.ts';
import { afterKeep } from '../../../../src/core/members/declarations.ts';
import { listOf } from '../../../../src/core/replica/members/members.ts';
import type { Actor } from './actor.ts';
import { describePage, homeOf } from './describe.ts';
import { recover } from './recover.ts';
import { Stage } from './stage.ts';

type Options = ReadonlyMap<string, string>;
type Command = (stage: Stage, names: string[], options: Options) => unknown;

const LINE_MS = 3000;

const COMMANDS: Readonly<Record<string, Command>> = {
  // Machines. `start` and `listen` take the options join, rejoin, restore, refuse-empty, at=ADDRESS,
  // peers=1,2 and declare=1,2 (automatic membership).
  founders: (stage, names) => {
    stage.founders = names.map(Number);
  },
  start: each((stage, name, options) => stage.boot(name, options).readDisk()),
  listen: each((stage, name, options) => stage.boot(name, options)),
  'read-disk': each((stage, name) => stage.actor(name).readDisk()),
  'start-with-other-secret': each(startUnreadable),
  stop: each((stage, name) => stage.stop(name)),
  pause: each((stage, name) => (stage.actor(name).backlog = [])),
  resume: each((stage, name) => resume(stage.actor(name))),
  wait: (stage, [seconds]) => stage.pass(1000 * Number(seconds)),
  show: each((stage, name) => show(stage.actor(name))),
  list: each((stage, name) => list(stage.actor(name))),
  cut: each((stage, name) => stage.network.isolate(Number(name))),
  heal: stage => stage.network.healAll(),
  // Disks.
  wipe: each((stage, name) => stage.disks.delete(name)),
  'copy-disk': (stage, [from, to]) => stage.disks.set(to!, structuredClone(stage.disk(from!))),
  'copy-state': (stage, [from, to]) => (stage.disk(to!).state = stage.disk(from!).log.at(-1)!),
  'lose-state': each((stage, name) => (stage.disk(name).state = 'lost')),
  compact: each((stage, name) => (stage.disk(name).isCompacted = true)),
  recover: (stage, [name]) => recover(stage, name!),
  // Backups. `backup 1 2 is=A` sets the newest one that these machines see; `loaded` ends a load.
  backup: each((stage, name, options) => stage.backups.set(name, options.get('is')!)),
  loaded: each((stage, name, options) =>
    stage.actor(name).step({ kind: 'backupLoaded', problem: options.get('problem') ?? null }),
  ),

  // Raft. The first name of `add`, `add-learner` and `remove` is the leader.
  elect: each((stage, name) => stage.elect(stage.actor(name))),
  limit: each((stage, name, options) => stage.limits.set(name, Number(options.get('entry')))),
  unlimit: each((stage, name) => stage.limits.delete(name)),
  'restore-snapshot': each((stage, name, options) => {
    const entry = stage.disk(name).log[Number(options.get('entry')) - 1]!;
    stage.actor(name).step({ kind: 'restored', entry });
  }),
  // The question with which members.add() begins.
  visit: (stage, [leader, name]) =>
    stage.actor(leader!).transport.ask(homeOf(Number(name)), () => {}),
  // A new leader overwrites what follows this entry.
  truncate: each((stage, name, options) => {
    const after = Number(options.get('entry'));
    stage.disk(name).log.length = after;
    stage.actor(name).step({ kind: 'truncated', after });
  }),
  add: (stage, [leader, name]) => {
    const wish = {
      address: homeOf(Number(name)),
      birth: stage.disks.get(name!)?.birth ?? 0,
      votes: true,
    };
    const actor = stage.actor(leader!);
    const data = encodeAddressBook(
      actor.core.book.newest,
      undefined,
      new Map([[Number(name), wish]]),
    );
    actor.propose({ changes: [], data });
  },
  'add-learner': (stage, [leader, name]) => {
    const node = Number(name);
    const residence = { address: homeOf(node), birth: stage.disk(name!).birth };
    const actor = stage.actor(leader!);
    const data = encodeAddressBook(actor.core.book.newest, new Map([[node, residence]]));
    actor.propose({ changes: [{ kind: 'addLearner', node }], data });
  },
  // The first step of `kontiki member scale-down`.
  keep: (stage, [leader, ...names]) => {
    const actor = stage.actor(leader!);
    const { newest } = actor.core.book;
    const declared = afterKeep(newest.declared!, names.map(Number).map(homeOf), false);
    actor.propose({ changes: [], data: encodeAddressBook({ ...newest, declared }) });
  },
  remove: (stage, [leader, ...names]) => {
    const actor = stage.actor(leader!);
    const changes = names.map(name => ({ kind: 'remove', node: Number(name) }) as const);
    const gone = new Map(changes.map(({ node }) => [node, null]));
    const { newest } = actor.core.book;
    const ofMembers = changes.filter(({ node }) => newest.members.has(node));
    actor.propose({ changes: ofMembers, data: encodeAddressBook(newest, gone, gone) });
  },
};

/** The text with what the nodes do now; equal to what was given if they do what it says. */
export async function play(text: string): Promise<string> {
  const stage = new Stage();
  const lines: string[] = [];
  for (const line of text.split('\n').filter(line => !line.startsWith(' '))) {
    if (line.startsWith('>')) await playLine(stage, line.replace(/^>+/, ''));
    const said = stage.lines.splice(0);
    lines.push(line, ...(line.startsWith('>>') ? [] : said));
  }
  return lines.join('\n');
}

async function playLine(stage: Stage, line: string): Promise<void> {
  for (const part of line.split(';')) {
    const [verb = '', ...words] = part.trim().split(' ');
    const command = COMMANDS[verb];
    if (command === undefined) throw new Error(`there is no command ${verb}`);
    const options = new Map(words.map(word => word.split('=') as [string, string]));
    await command(
      stage,
      words.filter(word => /^\d/.test(word)),
      options,
    );
    stage.deliver();
  }
  stage.pass(LINE_MS);
  for (const actor of stage.actors.values()) actor.sayWait();
}

function each(run: (stage: Stage, name: string, options: Options) => unknown): Command {
  return (stage, names, options) => names.map(name => run(stage, name, options));
}

/** A process that listens at the member's address, and whose introduction the others can't read. */
function startUnreadable({ network }: Stage, name: string): void {
  const nodeId = Number(name);
  const transport = network.transport({ clusterId: 1, nodeId, address: homeOf(nodeId) });
  void transport.start({ receive() {}, unreachable() {} });
}

function resume(actor: Actor): void {
  const backlog = actor.backlog ?? [];
  actor.backlog = null;
  for (const input of backlog) actor.step(input);
}

function list(actor: Actor): void {
  const members = listOf(actor.core.book.committed, { id: actor.id, birth: actor.disk.birth });
  const roles = members.map(
    ({ id, votes, isComing }) =>
      `${id} ${votes ? 'votes' : 'has no vote'}${isComing ? ' and is coming' : ''}`,
  );
  actor.say(`lists: ${roles.join(', ')}`);
}

function show(actor: Actor): void {
  const linked = actor.transport.links().filter(({ state }) => state === 'connected');
  const links = linked.map(({ id }) => id).join(' ') || 'no peer';
  actor.say(`has ${describePage(actor.core.book.newest)}; linked with ${links}`);
}
