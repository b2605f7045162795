// Cases for the timers. A request is repeated for longer than any election timeout. If it must reset the election timer,
// an election is too early. If it must not, an election has to start.

import type { RaftPart } from '../cluster/server.ts';
import { EQUAL_TIMEOUTS_MAX, SILENCE_MS } from '../student/election-timer.ts';
import { HEARTBEAT_GAP_MS } from '../student/heartbeats.ts';
import type { Request } from '../student/step.ts';
import type { CaseLab, SmallCase } from './case-lab.ts';
import { voteRequest } from './logs.ts';
import { requestsFor } from './requests.ts';
import { enter, ROLES, type SmallState, sizeOf } from './states.ts';

const REPEAT_MS = 140;
/** Longer than any election timeout that the lab permits. */
const LEADING_MS = 1000;
const REQUEST_SIZE_MAX = 2;

export function* timerCases(part: RaftPart): Iterable<SmallCase> {
  if (part === '2C') return;
  const commitIndex = part === '2D' ? 1 : 0;
  const state: SmallState = {
    log: part === '2A' ? [] : [1],
    commitIndex,
    snapshotIndex: commitIndex,
  };
  for (const role of ROLES) {
    for (const { size, create } of requestsFor(part, { ...state, role })) {
      if (size > REQUEST_SIZE_MAX) continue;
      const run = async (lab: CaseLab): Promise<void> => {
        await enter(lab, state, role);
        if (role === 'leader') await leadWithoutReplies(lab);
        await repeat(lab, create(lab));
      };
      // Each of these is longer than any case with a single request.
      yield { servers: 5, size: 100 + sizeOf(state, role) + size, run };
    }
  }
  if (part !== '2A') return;
  yield { servers: 3, size: 100, run: stepDownByReply };
  yield { servers: 3, size: 200, run: campaignAlone };
}

/** A candidate of a later term asks again in ever later terms. Other requests arrive as duplicates. */
async function repeat(lab: CaseLab, request: Request): Promise<void> {
  const rises = request.method === 'requestVote' && request.args.term > lab.state.currentTerm;
  for (let i = 0; i * REPEAT_MS <= SILENCE_MS; i++) {
    const args = { ...request.args, term: request.args.term + (rises ? i : 0) };
    await lab.send({ ...request, args } as Request);
    const { role, currentTerm } = lab.state;
    if (role === 'leader') return leadWithoutReplies(lab, REPEAT_MS);
    if (await lab.within(REPEAT_MS, () => lab.state.currentTerm > currentTerm)) return;
  }
  lab.expectNoStall();
  await lab.campaign();
}

/** Pending calls do not hold up the heartbeats. The timer of the server's election expires meanwhile. */
async function leadWithoutReplies(lab: CaseLab, ms = LEADING_MS): Promise<void> {
  for (const end = lab.nowMs + ms; lab.nowMs < end;) {
    lab.dropCalls();
    await lab.expectCalls('noHeartbeat', HEARTBEAT_GAP_MS);
  }
}

async function stepDownByReply(lab: CaseLab): Promise<void> {
  await lab.campaign();
  await lab.elect();
  await leadWithoutReplies(lab);
  await lab.send(voteRequest(0, lab.state.currentTerm + 1, []), 2);
  lab.dropCalls();
  await lab.exchange(await lab.nextCall(2));
  await lab.until(HEARTBEAT_GAP_MS, () => lab.state.role === 'follower');
  await lab.campaign();
}

async function campaignAlone(lab: CaseLab): Promise<void> {
  for (let i = 0; i <= EQUAL_TIMEOUTS_MAX; i++) await lab.campaign();
}
