// The lock table against one list of all requests, through releases, expiries, lifts, takeovers and snapshots.

import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'vitest';
import { Dice } from '../../../../test/support/dice.ts';
import { listLocks } from './lock-list.ts';
import { LOCKS, type LockCommand, LockTable } from './lock-table.ts';

const NAMES = ['a', 'b'];

interface Request {
  readonly name: string;
  readonly id: string;
  readonly token: number;
  readonly ttlMs: number;
  renewedAt: number;
  since: number;
  isRenewable: boolean;
  isInherited: boolean;
}

class Model {
  requests: Request[] = [];
  clock = 0;
  nextToken = 1;
  floor = 0;

  holder(name: string): Request | undefined {
    return this.requests.find(request => request.name === name);
  }

  keep(stays: (request: Request) => boolean): void {
    const before = NAMES.map(name => this.holder(name));
    this.requests = this.requests.filter(stays);
    for (const holder of NAMES.map(name => this.holder(name)))
      if (holder && !before.includes(holder)) holder.since = this.clock;
  }

  renew(request: Request | undefined): number {
    if (!request?.isRenewable) return 0;
    Object.assign(request, { renewedAt: this.clock, isInherited: false });
    return request.token;
  }

  lift(above: number): void {
    this.keep(request => request === this.holder(request.name));
    [this.floor, this.nextToken] = [above, above + 1];
  }

  inherit(index: number): void {
    this.lift(index);
    for (const request of this.requests)
      if (request.isRenewable && !request.isInherited)
        Object.assign(request, { renewedAt: this.clock, isInherited: true });
  }

  apply(command: LockCommand): number | number[] {
    const token = this.nextToken++;
    if (command.do === 'renewMany')
      return command.tokens.filter(one => !this.renew(this.requests.find(r => r.token === one)));
    if (command.do === 'pass' && command.term === 1) this.clock += Math.min(command.ms, 300);
    this.keep(({ renewedAt, ttlMs }) => this.clock < renewedAt + ttlMs + 600);
    if (command.do === 'lift' && command.above > token) {
      this.lift(command.above);
      for (const request of this.requests) request.isRenewable = false;
    }
    if (!('id' in command)) return 0;
    const isNamed = ({ name, id }: Request) => name === command.name && id === command.id;
    const known = this.requests.findLast(isNamed);
    if (command.do === 'release') {
      this.keep(request => !isNamed(request));
      return known?.token ?? 0;
    }
    const renewed = this.renew(known);
    if (renewed > 0 || command.do === 'renew') return renewed;
    const times = { renewedAt: this.clock, since: this.clock };
    this.requests.push({ ...command, ...times, token, isRenewable: true, isInherited: false });
    return token;
  }
}

test.each([1, 2, 3])('the table answers and lists as its model does, seed %i', seed => {
  const dice = new Dice(seed);
  const model = new Model();
  let table = new LockTable();
  for (let index = 1; index <= 1000; index++) {
    const request = { name: dice.pick(NAMES), id: `${dice.between(1, 4)}/x` };
    const command = dice.pick<LockCommand>([
      { do: 'claim', ...request, ttlMs: dice.pick([100, 1000]), host: 'h' },
      { do: 'claim', ...request, ttlMs: 400, host: 'h' },
      { do: dice.pick(['renew', 'release']), ...request },
      { do: 'renewMany', tokens: dice.some([index, ...model.requests.map(({ token }) => token)]) },
      { do: 'pass', term: dice.pick([1, 1, 2]), ms: dice.pick([99, 100, 301]) },
      { do: 'pass', term: 1, ms: 300 },
      { do: 'lift', above: model.nextToken + dice.between(-5, 1) },
    ]);
    deepEqual(table.apply({ index, term: 1 }, command), model.apply(command));
    if (dice.chance(0.03)) {
      // The next cluster's log continues above all tokens.
      index = model.nextToken;
      table.inherit(index);
      model.inherit(index);
    }
    if (dice.chance(0.1)) {
      const image = [...(table.image() ?? [])].join('\n');
      table = new LockTable();
      table.load(new Map(image ? [[LOCKS, new TextEncoder().encode(image)]] : []));
    }
    const { requests, clock } = model;
    const listed = NAMES.flatMap(name => {
      const [holder, ...waiters] = requests
        .filter(one => one.name === name)
        .map(({ id, token, since }) => ({
          node: Number(id[0]),
          host: 'h',
          token,
          ageMs: clock - since,
        }));
      return holder ? [{ name, kind: 'lock', holder, waiters }] : [];
    });
    deepEqual(listLocks(table), listed);
    deepEqual(
      [table.clock, table.tokenFloor, table.isEmpty, table.longestTtlMs, table.hasInherited],
      [
        clock,
        model.floor,
        requests.length === 0,
        Math.max(0, ...requests.map(({ ttlMs }) => ttlMs)),
        requests.some(({ isInherited }) => isInherited),
      ],
    );
    for (const one of requests) {
      equal(table.isInherited(one.token), one.isInherited);
      equal(table.isHeldBy(one), one === model.holder(one.name));
      ok(table.mayExpireWithin(one.renewedAt + one.ttlMs + 600 - clock));
    }
  }
});
