// Whether the cluster gets on: while all servers run and reach each other, somebody has to lead, and what
// a leader has taken on has to be answered. Raft promises no time for it; this waits for several elections.

import type { Halt } from '../../src/core/engine/raft/io.ts';
import type { NodeId } from '../../src/core/engine/raft/types.ts';
import type { Broken } from './frame.ts';
import type { Requests } from './requests.ts';
import type { Server } from './server.ts';

const PATIENCE_MS = 1_500;

export class Patience {
  #since = 0;
  #isJudged = false;

  /** Whatever somebody does to the cluster takes its time. */
  disturbed(now: number): void {
    this.#since = now;
    this.#isJudged = false;
  }

  /** What has not come about since the last disturbance; told once. */
  judge(now: number, servers: readonly Server[], requests: Requests): Broken | null {
    if (this.#isJudged || now - this.#since < PATIENCE_MS) return null;
    this.#isJudged = true;
    if (servers.some(({ raft, halt }) => raft === null || halt !== null)) return null;
    const leader = servers.find(({ raft }) => raft!.isLeader);
    const message = leader === undefined ? 'nobody leads' : unfinished(leader, servers, requests);
    if (message === null) return null;
    const server = `S${leader?.id ?? 1}`;
    const since = `for ${PATIENCE_MS} ms, while all servers run and reach each other`;
    return { property: 'Progress', server, message: `${message} ${since}` };
  }
}

/** A server stops for good although no disk was lost. */
export function needlessHalt(id: NodeId, halt: Halt): Broken {
  const claim =
    'acknowledged' in halt
      ? `says that it has acknowledged entry ${halt.acknowledged}, which it lacks`
      : 'contradicts its state';
  const message = `S${id} stops for good, because S${halt.leader} ${claim}`;
  return { property: 'Progress', server: `S${id}`, message };
}

function unfinished(leader: Server, servers: readonly Server[], requests: Requests): string | null {
  const { config, commitIndex, last } = leader.raft!.report();
  if (config.outgoing.length > 0) return 'a change of members does not end';
  const waiting = requests.accepted(last.index);
  if (waiting !== null) return `S${waiting.at} does not answer ${waiting.text}`;
  const isMember = ({ id }: Server) => [...config.voters, ...config.learners].includes(id);
  const isBehind = ({ raft }: Server) => raft!.report().commitIndex < commitIndex;
  const behind = servers.find(server => isMember(server) && isBehind(server));
  return behind === undefined ? null : `S${behind.id} lacks committed entries`;
}
