// The Maintenance service: status, leadership transfer, defragmentation and store hashes.

import { messageOf } from '../../../core/base/errors.ts';
import { diskProblemOf } from '../../../core/engine/driver/errors.ts';
import type { ClusterMonitor } from '../../../shared/health/monitor.ts';
import { Code, etcdErrors } from '../../api/errors.ts';
import type {
  AlarmMember,
  HashKVResponse,
  HashResponse,
  StatusProblem,
  StatusResponse,
} from '../../api/maintenance.ts';
import {
  decodeHashKVRequest,
  decodeMoveLeaderRequest,
  encodeHashKVResponse,
  encodeHashResponse,
  encodeStatusResponse,
} from '../../api/maintenance-codec.ts';
import type { UnaryCall } from '../../grpc/calls.ts';
import type { HashResult } from '../../kv/mvcc/hash.ts';
import { alarmName } from '../access/alarm-table.ts';
import { API_VERSION, STORAGE_VERSION } from '../config/version.ts';
import { LEADER_LACKS_STATE } from '../member/leader-lacks-state.ts';
import type { Member } from '../member/member.ts';
import { encodeNothing, failWith, refuse } from '../member/replies.ts';
import { answerInSteps } from './answer-steps.ts';
import { readLinearizable } from './linearizable-reads.ts';
import { upgradeNotices } from './upgrade-service.ts';

/** A member that has not caught up shows no revision: clients would take it for the cluster's. */
const NO_REVISION = 0;

export class MaintenanceService {
  readonly #member: Member;
  readonly #monitor: ClusterMonitor;

  constructor(member: Member, monitor: ClusterMonitor) {
    this.#member = member;
    this.#monitor = monitor;
  }

  status(call: UnaryCall): void {
    const { driver, barrier, replies, config, id, membership } = this.#member;
    const { raft } = driver.report();
    const { totalBytes, inUseBytes } = this.#member.size.get();
    const response: StatusResponse = {
      header: null,
      version: API_VERSION,
      dbSize: totalBytes,
      leader: this.#member.members.shownId(raft.leader),
      raftIndex: raft.commitIndex,
      raftTerm: raft.currentTerm,
      raftAppliedIndex: raft.appliedIndex,
      errors: this.#errors(raft.leader === 0, raft.lacksState),
      dbSizeInUse: inUseBytes,
      isLearner: raft.config.learners.includes(id),
      storageVersion: STORAGE_VERSION,
      dbSizeQuota: config.quotaBackendBytes,
      downgradeInfo: { enabled: false, targetVersion: '' },
      // A member without a leader may not have learnt the cluster's formats yet.
      notices: raft.leader === 0 ? [] : upgradeNotices(membership.upgrade),
      problems: this.#problems(),
    };
    replies.send(
      call,
      barrier.isOpen ? this.#revision : NO_REVISION,
      encodeStatusResponse,
      response,
    );
  }

  /** Only the leader can hand over. */
  moveLeader(call: UnaryCall, message: Uint8Array): void {
    const { driver, replies } = this.#member;
    const { targetId } = decodeMoveLeaderRequest(message);
    if (!driver.isLeader) return refuse(call, etcdErrors.notLeader);
    const target = driver
      .report()
      .raft.config.voters.find(id => this.#member.members.shownId(id) === targetId);
    if (target === undefined) return refuse(call, etcdErrors.badLeaderTransferee);
    driver.transferLeadership(target, {
      ready: () => replies.send(call, this.#revision, encodeNothing, null),
      failed: error => failWith(call, error),
    });
  }

  /** Shrinks this member's database file and log. The member serves meanwhile. */
  defragment(call: UnaryCall): void {
    this.#member.diskSpace.defragment().then(
      () => this.#member.replies.send(call, this.#revision, encodeNothing, null),
      error => {
        const code = diskProblemOf(error) === 'full' ? Code.RESOURCE_EXHAUSTED : Code.UNAVAILABLE;
        refuse(call, { code, text: `kontiki: could not defragment: ${messageOf(error)}` });
      },
    );
  }

  hash(call: UnaryCall): void {
    this.#hashAt(call, 0, ({ hash }) => {
      const response: HashResponse = { header: null, hash };
      this.#member.replies.send(call, this.#revision, encodeHashResponse, response);
    });
  }

  /** Hashes the store at a revision, after applying everything committed before the call. */
  hashKv(call: UnaryCall, message: Uint8Array): void {
    const { revision } = decodeHashKVRequest(message);
    readLinearizable(this.#member, call, () =>
      this.#hashAt(call, revision, result => this.#sendHashKv(call, result)),
    );
  }

  #errors(lacksLeader: boolean, lacksState: boolean): string[] {
    const errors = lacksLeader ? [etcdErrors.noLeader.text] : [];
    if (lacksState && this.#member.driver.isLeader)
      errors.push(`kontiki: ${LEADER_LACKS_STATE.text}`);
    else if (lacksState)
      errors.push('kontiki: this member has lost its state, and gets it from the leader');
    else if (!lacksLeader && !this.#member.barrier.isOpen)
      errors.push('kontiki: this member is catching up, and serves no requests yet');
    if (this.#member.alarms.isFull) errors.push(etcdErrors.noSpace.text);
    errors.push(...this.#member.alarms.raised().map(alarmText));
    const { driver, storeCheck, id } = this.#member;
    const corrupt = storeCheck.alarms.get(id);
    if (corrupt !== undefined) errors.push(corrupt.text);
    const { waitsFor, alarms } = this.#member.membership;
    if (lacksLeader && waitsFor !== null) errors.push(`kontiki: this member waits: ${waitsFor}`);
    errors.push(...alarms.map(({ text }) => text));
    return [...errors, ...(driver.report().alarms ?? [])];
  }

  #problems(): StatusProblem[] {
    const { problems, members } = this.#monitor.report();
    const { host, config } = this.#member;
    return problems.map(({ name, subject, peer = '', detail, impact }) => {
      const peerAddress = members.find(one => one.name === (peer || subject))?.address ?? '';
      const dataDir = name === 'NO_QUORUM' ? host.files.resolve(config.dataDir) : '';
      return { name, subject, peer, peerAddress, detail, impact, dataDir };
    });
  }

  get #revision(): number {
    return this.#member.kv.store.revision;
  }

  #sendHashKv(call: UnaryCall, { hash, compactRevision, hashRevision }: HashResult): void {
    const response: HashKVResponse = { header: null, hash, compactRevision, hashRevision };
    this.#member.replies.send(call, this.#revision, encodeHashKVResponse, response);
  }

  #hashAt(call: UnaryCall, revision: number, done: (result: HashResult) => void): void {
    const { kv } = this.#member;
    answerInSteps(this.#member, {
      call,
      begin: () => kv.startHash(revision),
      answer: result => {
        done(result);
        return null;
      },
    });
  }
}

/** As etcd prints it: scripts look for `alarm:NOSPACE`. */
function alarmText({ memberId, alarm }: AlarmMember): string {
  return `${memberId === 0n ? '' : `memberID:${memberId} `}alarm:${alarmName(alarm)}`;
}
