// The scenarios of part 3A in which another command is committed at the index where a request waits.

import { QUIET_MS } from '../cluster/raft-lab.ts';
import type { Client, Script, ServiceLab, Task } from '../cluster/service-lab.ts';
import { appendEverywhere, replaceEntry } from './service-load.ts';

/** A leader is deposed before its entry commits. The index gets a command with the same requestId, or clientId. */
export async function deposedLeader(lab: ServiceLab): Promise<void> {
  await lab.run(client => client.put('list', 'first;'));
  const scripts: Script[] = [client => client.append('list', 'a;'), client => client.get('list')];
  for (const [i, script] of scripts.entries()) {
    await replaceEntry(lab, lab.connect(), script, successor =>
      lab.run(client => client.put('other', `${i};`), lab.connect(successor)),
    );
  }
  await replaceByOwnDuplicate(lab, 'b;', 'c;');
}

/** The index of a client's append gets a duplicate of its previous one. */
async function replaceByOwnDuplicate(
  lab: ServiceLab,
  previous: string,
  value: string,
): Promise<void> {
  const client = await informedClient(lab);
  // The client retries at all servers, so that the successor gets a duplicate too.
  const deliverDuplicates = await appendEverywhere(lab, client, previous);
  await replaceEntry(
    lab,
    client,
    () => client.append('list', value),
    successor => {
      client.link.near = successor;
      deliverDuplicates();
      return lab.sleep(200);
    },
  );
}

/** Operations that differ only in their ids: one after the other, and at one index of two leaders. */
export async function equalOperations(lab: ServiceLab): Promise<void> {
  await lab.run(async client => {
    await client.append('list', 'twice;');
    await client.append('list', 'twice;');
    await client.get('list');
  });
  await replaceByEqualAppend(lab);
  await replaceByOwnDuplicate(lab, 'again;', 'again;');
}

/** Two clients send equal appends with equal requestIds, to a deposed leader and to its successor. */
async function replaceByEqualAppend(lab: ServiceLab): Promise<void> {
  const one = await informedClient(lab);
  const other = await informedClient(lab);
  const filler = await informedClient(lab);
  const leader = await lab.leader();
  const append: Script = client => client.append('list', 'same;');
  const lastIndexOf = (id: number): number => lab.server(id).view()!.lastIndex;
  const fillers: Task[] = [];
  await replaceEntry(lab, one, append, async successor => {
    other.link.near = successor;
    await lab.run(append, other);
    if (lastIndexOf(successor) <= lastIndexOf(leader) + 1) return;
    // The successor has begun with an empty entry, so the old leader needs one more too.
    filler.link.near = leader;
    fillers.push(await appendUntilStored(lab, filler, 'filler;', leader));
  });
  await lab.join(fillers);
}

/**
 * A deposed leader gets its successor's entry at the index where a request waits, and is elected again before that entry is
 * committed. So it leads when it applies the other command. Two elections take longer than a request's timeout, so the lab
 * delays that.
 */
export async function leadsAgain(lab: ServiceLab): Promise<void> {
  // The second request meets the successor's command if the successor begins with an empty entry.
  const clients = [await informedClient(lab), await informedClient(lab)];
  const leader = await lab.leader();
  lab.isolate(leader);
  const tasks: Task[] = [];
  for (const [i, client] of clients.entries()) {
    client.link.near = leader;
    tasks.push(await appendUntilStored(lab, client, `${i};`, leader));
  }
  const release = lab.holdTimeouts(leader, clients);

  const successor = await lab.firstLeader();
  const [third] = lab.others(leader, successor) as [number];
  lab.reconnect(leader);
  lab.isolate(third);
  await lab.leader();
  tasks.push(await appendUntilStored(lab, lab.connect(successor), 'other;', leader, successor));
  // The acknowledgement is still on its way. Only the old leader can win now, because the third server lacks the entry.
  lab.isolate(successor);
  lab.reconnect(third);
  await lab.leader();
  // A leader commits entries of earlier terms only with one of its own.
  const last = lab.spawn(client => client.put('other', 'last;'), lab.connect(leader));
  await lab.within(lab.allowed(2 * QUIET_MS), () => last.isDone);
  release();
  lab.network.heal();
  await lab.join([...tasks, last]);
  await lab.run(client => client.get('list'));
}

/** Returns a client whose next request goes to the leader first. */
async function informedClient(lab: ServiceLab): Promise<Client> {
  const client = lab.connect();
  await lab.run(() => client.get('list'), client);
  return client;
}

/** Starts an append, and returns at the moment when `holder` has the next entry of `leader`, or after a while. */
async function appendUntilStored(
  lab: ServiceLab,
  client: Client,
  value: string,
  holder: number,
  leader = holder,
): Promise<Task> {
  const { lastIndex, term } = lab.server(leader).view()!;
  const task = lab.spawn(() => client.append('list', value), client);
  await lab.within(lab.allowed(QUIET_MS), () => {
    const view = lab.server(holder).view()!;
    return view.lastIndex > lastIndex && view.entryAt(lastIndex + 1).term === term;
  });
  return task;
}
