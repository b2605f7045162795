// The tables of locks and leases.

import type { JSX } from 'preact';
import type { LockRequestRow } from '../../src/shared/console/api.ts';
import { usePoll } from './api.ts';
import { keyText, visible } from './bytes.ts';
import { roughDuration, words } from './language.ts';
import { Answer, Table } from './parts.tsx';
import { href } from './route.ts';

const ageOf = ({ ageMs }: LockRequestRow) => (ageMs === null ? null : roughDuration(ageMs));

export function Locks(): JSX.Element {
  const w = words.value;
  return (
    <section aria-labelledby="locks">
      <h2 id="locks">{w.locks}</h2>
      <Answer of={usePoll('locks', {}, 2000)}>
        {({ rows }) =>
          rows.length === 0 ? (
            <p class="empty">{w.noLocks}</p>
          ) : (
            <div class="card">
              <Table
                label={w.locks}
                columns={[w.name, w.holder, w.heldFor, w.token, w.waiters]}
                rows={rows.map(({ name, kind, holder, waiters, waiting }) => [
                  `${kind} ${name}`,
                  <>
                    <b>{visible(name)}</b> <span class="tag">{w.lockKinds[kind]}</span>
                  </>,
                  visible(holder.owner),
                  ageOf(holder),
                  <span key="token" class="token small">
                    {holder.token}
                  </span>,
                  waiting === 0 ? null : (
                    <ol>
                      {waiters.map(waiter => (
                        <li key={waiter.token}>
                          {visible(waiter.owner)} <span class="soft">{ageOf(waiter)}</span>
                        </li>
                      ))}
                      {waiting > waiters.length && (
                        <li class="soft">{w.andMore(waiting - waiters.length)}</li>
                      )}
                    </ol>
                  ),
                ])}
              />
            </div>
          )
        }
      </Answer>
    </section>
  );
}

export function Leases(): JSX.Element {
  const w = words.value;
  return (
    <section aria-labelledby="leases">
      <h2 id="leases">{w.tabs.leases}</h2>
      <Answer of={usePoll('leases', {}, 2000)}>
        {({ rows }) =>
          rows.length === 0 ? (
            <p class="empty">{w.noLeases}</p>
          ) : (
            <div class="card">
              <Table
                label={w.tabs.leases}
                columns={[w.lease, w.granted, w.remaining, w.keys]}
                rows={rows.map(({ id, grantedSeconds, remainingSeconds, keys, keyCount }) => [
                  id,
                  <code key="id">{id}</code>,
                  roughDuration(1000 * grantedSeconds),
                  remainingSeconds === null ? null : roughDuration(1000 * remainingSeconds),
                  keyCount === 0 ? null : (
                    <ul>
                      {keys.map(key => (
                        <li key={key}>
                          <a href={href({ tab: 'data', key })}>{keyText(key)}</a>
                        </li>
                      ))}
                      {keyCount > keys.length && (
                        <li class="soft">{w.andMore(keyCount - keys.length)}</li>
                      )}
                    </ul>
                  ),
                ])}
              />
            </div>
          )
        }
      </Answer>
    </section>
  );
}
