// Finds the likely mistake behind a failure of a student's service in the trace of its calls and entries.

import { type Cause, serverName } from '../cluster/failure.ts';
import { type ClientOperation, type Contradiction, callText, quoted } from '../cluster/history.ts';
import type { Attempt, Trace } from './trace.ts';

/** A call that has been pending for this long is not going to be answered. */
const PENDING_MS = 2500;
/** Only the scenarios that test the size of the table of duplicates have more clients between two attempts. */
const CLIENTS_FEW = 100;
/** The keys and values of all scenarios but those with unusual strings. */
const PLAIN = /^\w[\w.]*;?$/;

export function causeOfContradiction(trace: Trace, contradiction: Contradiction): Cause {
  const { operations, get, foreign, repeated, missing } = contradiction;
  const first = (find: (trace: Trace, one: ClientOperation) => Cause | null): Cause | null =>
    operations.map(one => find(trace, one)).find(cause => cause !== null) ?? null;
  const reader = trace.successOf(get)?.server;
  const ofRepetition = (write: ClientOperation): Cause | null =>
    changedIds(trace, write) ?? duplicate(trace, write, reader);
  // The result has the value of a put that a later write should have replaced.
  const revived = operations.find(one => one.input.kind === 'put' && one !== missing);
  // A foreign value is a damaged one of this key, or one of a key that was taken for this one.
  const writers = trace.attempts
    .map(({ operation }) => operation)
    .filter(
      ({ input }) =>
        input.kind !== 'get' && (input.key === get.input.key || input.value === foreign),
    );
  const suspects = foreign === undefined ? operations : [...operations, ...writers];
  return (
    unawaited(trace) ??
    (repeated && ofRepetition(repeated)) ??
    first(unfoundedReturn) ??
    changedResult(trace, get) ??
    first(reusedIds) ??
    unusualString(trace, suspects, reader) ??
    (missing && revived && ofRepetition(revived)) ??
    (foreign === undefined ? retriedGet(trace, get) : null) ??
    (missing && withoutEffect(trace, missing, reader)) ??
    restored(trace, reader) ?? { kind: 'wrongExecution', details: {} }
  );
}

function named(operation: ClientOperation): { client: string; operation: string } {
  return { client: serverName(operation.process), operation: callText(operation) };
}

function idsOf({ request }: Attempt): string {
  return `clientId ${request.clientId}, requestId ${request.requestId}`;
}

/** Comes before all other causes, because the calls of such an operation are taken for those of the next one. */
export function unawaited({ unawaited: operation }: Trace): Cause | null {
  return operation === undefined ? null : { kind: 'notAwaited', details: named(operation) };
}

/** One of the operations has a key or value that needs care. The scenario has no fault but a restart from snapshots. */
function unusualString(
  trace: Trace,
  operations: readonly ClientOperation[],
  reader?: number,
): Cause | null {
  const stringsOf = ({ input }: ClientOperation): string[] =>
    input.kind === 'get' ? [input.key] : [input.key, input.value];
  const isUnusual = (text: string): boolean => !PLAIN.test(text) || text in Object.prototype;
  const operation = operations.find(one => stringsOf(one).some(isUnusual));
  if (operation === undefined) return null;
  const text = stringsOf(operation).find(isUnusual)!;
  const details = { ...named(operation), text: quoted(text) };
  if (text in Object.prototype) return { kind: 'inheritedKey', details };
  if (text === '') return { kind: 'emptyString', details };
  const restore = restored(trace, reader);
  if (restore !== null)
    return { kind: 'snapshotEncoding', details: { ...details, ...restore.details } };
  return { kind: 'commandEncoding', details };
}

function changedIds(trace: Trace, write: ClientOperation): Cause | null {
  const [first, second] = new Set(trace.attemptsOf(write).map(idsOf));
  if (second === undefined) return null;
  return { kind: 'idsChanged', details: { ...named(write), first: first!, second } };
}

function reusedIds(trace: Trace, operation: ClientOperation): Cause | null {
  const [own] = trace.attemptsOf(operation);
  if (own === undefined || operation.input.kind === 'get') return null;
  const other = trace.attempts.find(
    one =>
      one.operation !== operation &&
      one.request.clientId === own.request.clientId &&
      (one.request.requestId === own.request.requestId ||
        one.operation.process !== operation.process),
  );
  if (other === undefined) return null;
  const { client: otherClient, operation: otherOperation } = named(other.operation);
  const details = { ...named(operation), ids: idsOf(own), otherIds: idsOf(other) };
  return { kind: 'idsReused', details: { ...details, otherClient, otherOperation } };
}

/** The log may hold a request several times. Every server must execute it once. */
function duplicate(trace: Trace, write: ClientOperation, reader: number | undefined): Cause | null {
  const indexes = trace.indexesOf(write);
  if (indexes.length < 2) return null;
  const first = indexes[0]!;
  const last = indexes.at(-1)!;
  const details = { ...named(write), first, last };
  const others = trace.attempts.filter(
    ({ operation, entries, sentMs }) =>
      operation.process !== write.process &&
      sentMs > write.calledMs &&
      entries.every(({ index }) => index < last),
  );
  const count = new Set(others.map(({ operation }) => operation.process)).size;
  if (count > CLIENTS_FEW) return { kind: 'clientForgotten', details };
  const between = trace.restores.filter(({ index }) => first <= index && index < last);
  const restore = between.find(({ server }) => server === reader) ?? between[0];
  if (restore !== undefined) {
    const { server, index } = restore;
    return { kind: 'tableNotRestored', details: { ...details, server: serverName(server), index } };
  }
  const isOvertaken = trace.attempts.some(
    ({ operation, entries }) =>
      operation.process === write.process &&
      operation !== write &&
      entries.some(({ index }) => first < index && index < last),
  );
  return { kind: isOvertaken ? 'oldDuplicateExecuted' : 'duplicateExecuted', details };
}

/** An operation has returned although its server had not applied an entry that holds it. */
function unfoundedReturn(trace: Trace, operation: ClientOperation): Cause | null {
  if (operation.returnedMs === null) return null;
  const success = trace.successOf(operation);
  if (success === undefined) return { kind: 'returnedWithoutReply', details: named(operation) };
  const { entry, lastApplied, restored: snapshot } = success.answer!;
  if (trace.indexesOf(operation).some(index => index <= lastApplied)) return null;
  const details = { ...named(operation), server: serverName(success.server) };
  if (snapshot !== undefined && (entry?.index ?? 0) <= snapshot)
    return { kind: 'answeredBySnapshot', details: { ...details, index: snapshot } };
  if (entry !== undefined) {
    const kind = entry.index > lastApplied ? 'answeredEarly' : 'otherCommand';
    return { kind, details: { ...details, index: entry.index } };
  }
  // A deferred entry may hold the request, or an earlier attempt of it.
  const isDeferred =
    trace.deferred.length > 0 &&
    trace.attemptsOf(operation).some(({ answer }) => answer?.hasStarted !== false);
  if (isDeferred) return null;
  return { kind: operation.input.kind === 'get' ? 'localRead' : 'answeredWithoutEntry', details };
}

function changedResult(trace: Trace, get: ClientOperation): Cause | null {
  const value = trace.successOf(get)?.answer?.reply.value;
  return value === undefined || value === get.output
    ? null
    : { kind: 'resultChanged', details: named(get) };
}

function retriedGet(trace: Trace, get: ClientOperation): Cause | null {
  const [first] = trace.indexesOf(get);
  const { entry } = trace.successOf(get)!.answer!;
  if (first === undefined || first === entry?.index || get.output !== '') return null;
  return { kind: 'retriedGet', details: { ...named(get), index: first } };
}

function withoutEffect(
  trace: Trace,
  write: ClientOperation,
  reader: number | undefined,
): Cause | null {
  const [index] = trace.indexesOf(write);
  if (index === undefined) return null;
  const ids = idsOf(trace.attemptsOf(write)[0]!);
  return (
    restored(trace, reader, index) ?? {
      kind: 'entryWithoutEffect',
      details: { ...named(write), ids, index },
    }
  );
}

/** The server that has answered the get has its state from a snapshot that ends at `from` or later. */
function restored(trace: Trace, reader: number | undefined, from = 0): Cause | null {
  const restore = trace.restores.findLast(({ server }) => server === reader);
  if (restore === undefined || restore.index < from) return null;
  const details = { server: serverName(restore.server), index: restore.index };
  return { kind: 'stateNotRestored', details };
}

/** For an operation that does not return although Raft has a leader. */
export function causeOfWaiting(
  trace: Trace,
  operation: ClientOperation,
  leader: number,
  nowMs: number,
): Cause {
  return (
    unawaited(trace) ??
    unusualString(trace, [operation]) ??
    causeInCalls(trace, operation, leader, nowMs)
  );
}

function causeInCalls(
  trace: Trace,
  operation: ClientOperation,
  leader: number,
  nowMs: number,
): Cause {
  const attempts = trace.attemptsOf(operation);
  const recent = attempts.filter(({ sentMs }) => sentMs > nowMs - PENDING_MS);
  const last = attempts.findLast(({ answer }) => answer === undefined) ?? attempts.at(-1);
  const client = serverName(operation.process);
  if (last === undefined || (recent.length === 0 && last.answer !== undefined)) {
    return { kind: 'clientIdle', details: { client, calls: attempts.length } };
  }
  if (recent.length === 0) return unanswered(trace, last);
  if (trace.successOf(operation)) return { kind: 'successIgnored', details: { client } };
  const atLeader = recent.filter(({ server }) => server === leader);
  if (atLeader.length === 0) {
    const servers = [...new Set(recent.map(({ server }) => serverName(server)))].sort().join(', ');
    return { kind: 'leaderNotCalled', details: { client, servers, leader: serverName(leader) } };
  }
  const entries = trace.indexesOf(operation).length;
  return { kind: 'leaderRefuses', details: { client, leader: serverName(leader), entries } };
}

function unanswered(trace: Trace, { operation, server, entries: [entry] }: Attempt): Cause {
  const details = { client: serverName(operation.process), server: serverName(server) };
  if (entry === undefined) return { kind: 'waitsWithoutEntry', details };
  const kind = trace.isCommitted(entry) ? 'handlerNotWoken' : 'waitsForLostEntry';
  return { kind, details: { ...details, index: entry.index } };
}
