// Runs each way in which an ORM writes, and fails each of its calls to the cluster in turn: reads, single writes, and the
// BEGIN, statements and COMMIT of transactions. Two independent writes run beside it.

import { isDeepStrictEqual } from 'node:util';

const RESET = `DELETE FROM items; DELETE FROM sqlite_sequence WHERE name = 'items';
  INSERT INTO items (id, name, settings) VALUES (1, 'first', '{"mail":true}')`;
const BESIDE = ['beside 1', 'beside 2'];

/** The fault of the current run. `applies` means that the write is committed, and only its answer is lost. */
let plan = null;

function failsNow(call, mayApply = false) {
  if (plan === null || (plan.applies && !mayApply) || plan.callsBefore-- !== 0) return false;
  plan.call = call;
  return true;
}

/** All drivers end in the methods of these two classes. */
async function injectFaults(db) {
  const ofNode = Object.getPrototypeOf(db);
  const ofTransaction = await db.transaction(tx => Object.getPrototypeOf(tx));
  const { constructor: KontikiError } = await db.run('BEGIN').catch(error => error);
  const lost = outcome => new KontikiError('LEADER_CHANGED', outcome, 'a fault of the test.');
  const { execute, transaction } = ofNode;
  const { execute: executeWithin } = ofTransaction;
  const aborters = new WeakMap();

  ofNode.execute = async function (query) {
    if (!failsNow(query.sql, query.kind !== 'read')) return execute.call(this, query);
    if (!plan.applies) throw lost('not-applied');
    await execute.call(this, query);
    throw lost('unknown');
  };
  ofNode.transaction = async function (callback, options) {
    if (failsNow('BEGIN')) throw lost('not-applied');
    const aborter = new AbortController();
    let losesAnswer = false;
    const run = async tx => {
      aborters.set(tx.scope, aborter);
      const result = await callback(tx);
      if (!failsNow('COMMIT', true)) return result;
      if (!plan.applies) throw lost('not-applied');
      losesAnswer = true;
    };
    const result = await transaction.call(this, run, { ...options, signal: aborter.signal });
    if (losesAnswer) throw lost('unknown');
    return result;
  };
  // As after the loss of the write lock, a statement fails together with its transaction.
  ofTransaction.execute = function (query) {
    if (failsNow(query.sql)) aborters.get(this.scope).abort();
    return executeWithin.call(this, query);
  };
}

/** Returns what is wrong with the outcome of one call, or null. */
function faultOf({ status, value, reason }, isStored, expected, isUncertain) {
  if (status === 'rejected')
    return isStored && !isUncertain ? `is stored, but fails with ${reason}` : null;
  if (!isStored) return 'succeeds, but is not stored';
  return isDeepStrictEqual(value, expected) ? null : `resolves to ${JSON.stringify(value)}`;
}

/**
 * Each function of `adds` inserts a row of that name, and resolves to its id. Each of `changes` reads the settings of the
 * first row, adds a theme, and resolves to them.
 */
export async function failEachCall(db, schema, { adds, changes }) {
  await db.exec(schema);
  await injectFaults(db);
  const [add] = Object.values(adds);
  const changed = { mail: true, theme: 'dark' };

  async function runOnce(way, isAdd, fault) {
    await db.exec(RESET);
    plan = fault;
    const outcomes = await Promise.allSettled([way('own'), ...BESIDE.map(name => add(name))]);
    plan = null;
    const rows = await db.all('SELECT * FROM items');
    const settings = JSON.parse(rows[0].settings);
    const isChanged = isDeepStrictEqual(settings, changed);
    // An ORM may read again after its write has been committed.
    const isUncertain = fault.applies || /^(SELECT|PRAGMA)/i.test(fault.call ?? '');
    const problems = outcomes.map((outcome, at) => {
      if (at === 0 && !isAdd) return faultOf(outcome, isChanged, changed, isUncertain);
      const row = rows.find(({ name }) => name === ['own', ...BESIDE][at]);
      return faultOf(outcome, row !== undefined, row?.id, isUncertain);
    });
    if (!isChanged && !isDeepStrictEqual(settings, { mail: true }))
      problems.push(`damages the row: ${rows[0].settings}`);
    const errors = outcomes.filter(({ status }) => status === 'rejected');
    if (errors.length > (fault.call === undefined ? 0 : 1))
      problems.push(`${errors.length} calls fail: ${errors.map(({ reason }) => reason).join()}`);
    return problems.filter(problem => problem !== null);
  }

  const faultless = [];
  const wrong = [];
  for (const [name, way] of Object.entries({ ...adds, ...changes }))
    for (const applies of [false, true])
      for (let callsBefore = 0; ; callsBefore++) {
        const fault = { applies, callsBefore };
        const problems = await runOnce(way, name in adds, fault);
        const where = `${name}, with ${applies ? 'no answer to' : 'a failure of'} ${fault.call ?? 'no call'}`;
        wrong.push(...problems.map(problem => `${where}: ${problem}`));
        if (fault.call !== undefined) continue;
        if (callsBefore <= BESIDE.length) faultless.push(name);
        break;
      }
  return { faultless, wrong };
}
