// Planted bugs of what surrounds the driver in a node that users embed: sessions, addresses, streams.

import type { Mutant } from './mutant.ts';

export const NODE_MUTANTS: readonly Mutant[] = [
  {
    name: 'session-waits-on',
    trap: 'the time limit of a session begins when a command is sent, not when it is handed in',
    stack: 'node',
    edits: [
      {
        file: 'src/library/node/calls/session-client.ts',
        find: '      if (call.deadline > now) break;',
        replace: '      if (call.deadline > now || !call.isInFlight) break;',
      },
    ],
  },
  {
    name: 'close-without-hand-over',
    trap: 'a leader that is closed leaves the others to wait for an election timeout',
    stack: 'node',
    plan: 'single-node',
    edits: [
      { file: 'src/core/replica/replica.ts', find: 'await handOver(this.driver);', replace: '' },
    ],
  },
  {
    name: 'hurries-past-a-lease',
    trap: 'followers that find the leader gone elect another while its lease for reads still holds',
    stack: 'core',
    plan: 'crashes',
    edits: [
      {
        file: 'src/core/engine/raft/extensions/early-election.ts',
        find: 'if (core.config.leaseReads || core.termWithoutLease !== core.currentTerm) return;',
        replace: 'core.heardAtTick = -Infinity;',
      },
    ],
  },
  {
    name: 'crash-waits-for-a-timeout',
    trap: 'followers ignore that the process of their leader is gone',
    stack: 'node',
    plan: 'single-crash',
    edits: [
      {
        file: 'src/core/engine/raft/raft.ts',
        find: 'return campaignEarly(core, input.peer);',
        replace: 'return;',
      },
    ],
  },
  {
    name: 'keys-not-restored',
    trap: 'a node that restores a snapshot forgets the idempotency keys',
    stack: 'node',
    edits: [
      { file: 'src/library/node/tables/node-tables.ts', find: 'this.keys = keys;', replace: '' },
    ],
  },
  {
    name: 'key-forgets-a-refusal',
    trap: 'the retry of a refused command is applied again',
    stack: 'node',
    edits: [
      {
        file: 'src/library/node/machine/typed-machine.ts',
        find: 'key !== undefined && !isSkipped',
        replace: 'key !== undefined && tookEffect(reply)',
      },
    ],
  },
  {
    name: 'standby-denies-a-stored-call',
    trap: 'a standby answers `not-applied` when the store fails a call that it has performed',
    stack: 'node',
    plan: 'instances',
    edits: [
      {
        file: 'src/library/instances/standby/calls.ts',
        find: 'outcome => standbyError(outcome, why)',
        replace: "() => standbyError('not-applied', why)",
      },
    ],
  },
  {
    name: 'late-finish-frees-the-next-holder',
    trap: 'a run that ends after its lock has expired releases the lock of the next run',
    stack: 'node',
    scene: ['src/shared/coordination/schedules/combined-commands.test.ts', 'delayed copies'],
    edits: [
      {
        file: 'src/shared/coordination/schedules/combined-commands.ts',
        find: 'holder?.token === end.token',
        replace: 'holder !== undefined',
      },
    ],
  },
  {
    name: 'resumes-across-a-snapshot',
    trap: 'changes({ after }) resumes although the changes in a snapshot are missing',
    stack: 'node',
    edits: [
      {
        file: 'src/library/node/calls/change-history.ts',
        find: 'after >= this.#base ||',
        replace: 'after >= 0 ||',
      },
    ],
  },
  {
    name: 'slip-of-one-stops-all',
    trap: 'what a caller throws in its query reaches the loop of the node',
    stack: 'node',
    edits: [
      {
        file: 'src/library/node/calls/state-access.ts',
        find: '          sink.failed(error);',
        replace: '          throw error;',
      },
    ],
  },
  {
    name: 'change-told-before-snapshot',
    trap: 'a stream of changes goes on over a snapshot as if nothing were missing',
    stack: 'node',
    edits: [
      {
        file: 'src/library/node/runtime/core.ts',
        find: 'changes.restored(meta.last.index, machine.tables.lastChangeIndex, guest?.pastIndex())',
        replace: 'void meta',
      },
    ],
  },
  {
    name: 'close-forgets-reads',
    trap: 'who waits for a read when the node is closed waits for ever',
    stack: 'node',
    edits: [
      {
        file: 'src/core/engine/driver/loop.ts',
        find: "    this.#reads.failAll(reason('not-applied'));",
        replace: '',
      },
    ],
  },
  {
    name: 'lock-outlives-a-blocked-loop',
    trap: 'a lock is lost when a timer says so, and no timer fires while the process stands still',
    stack: 'node',
    edits: [
      {
        file: 'src/shared/coordination/locks/renewed-grant.ts',
        find: '  check(): void {\n    this.checkExpiry();',
        replace: '  check(): void {',
      },
    ],
  },
  {
    name: 'fence-not-looked-at',
    trap: 'commands count although their proposer has lost its lock',
    stack: 'node',
    edits: [
      {
        file: 'src/library/node/machine/typed-machine.ts',
        find: 'if (fence !== null && !this.locks.isHeldBy(fence)) return lockLostReply(fence);',
        replace: 'if (fence !== null && fence.token === 0) return lockLostReply(fence);',
      },
    ],
  },
  {
    name: 'due-times-told-twice',
    trap: 'each leader tells of the due times that it has seen, whatever others told before it',
    stack: 'node',
    edits: [
      {
        file: 'src/shared/coordination/schedules/schedule-table.ts',
        find: 'if (schedule.isPaused || schedule.until !== from) return false;',
        replace: 'if (schedule.isPaused) return false;',
      },
    ],
  },
  {
    name: 'due-times-of-an-outage-forgotten',
    trap: 'after an outage only the newest due time is run, whatever was asked for',
    stack: 'node',
    edits: [
      {
        file: 'src/shared/coordination/schedules/due-command.ts',
        find: "definition.missed === 'run-all' ? WAITING_MAX : 1;",
        replace: "definition.missed === 'run-all' ? 1 : 1;",
      },
    ],
  },
  {
    name: 'run-taken-without-its-lock',
    trap: 'a node begins a run after its right to it has ended',
    scene: ['src/shared/coordination/schedules/schedule-table.test.ts', 'has lost the lock'],
    stack: 'node',
    edits: [
      {
        file: 'src/shared/coordination/schedules/schedule-table.ts',
        find: 'if (!isHeld({ name: lockNameOf(command.name), token: command.token })) return false;',
        replace:
          'if (command.token === 0 && isHeld({ name: command.name, token: 0 })) return false;',
      },
    ],
  },
  {
    name: 'map-forgets-what-it-compares',
    trap: 'two that change a value at the same moment are both told that they did',
    stack: 'node',
    edits: [
      {
        file: 'src/shared/coordination/maps/map-table.ts',
        find: 'if (expected !== undefined && (before ?? null) !== expected) return false;',
        replace: '',
      },
    ],
  },
  {
    name: 'move-not-heard',
    trap: 'a member that comes back at another address is dialed where it was',
    stack: 'node',
    edits: [
      {
        file: 'src/core/members/last-addresses.ts',
        find: 'target.set(member, { birth, address });',
        replace: 'return;',
      },
    ],
  },
];
