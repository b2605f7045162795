// What a person can do to the cluster at this moment.

import type { ServerView } from '../engine/frame.ts';
import type { Act } from '../engine/run.ts';
import { Clients } from './clients.tsx';
import { Facts } from './facts.tsx';
import { act } from './moves.ts';
import { labelOf } from './ring.tsx';
import { chosenMessage, chosenServer, isNarrow, nameOf, shown, words } from './store.ts';
import { cutOff, nextWrite } from './touch.tsx';

export function WhatIf() {
  const { ui } = words.value;
  return (
    <section class="what-if">
      <h2>{ui.whatIf}</h2>
      <div class="sides">
        <div>
          <Servers />
          <Messages />
        </div>
        <div>
          {isNarrow.value && <Clients />}
          <Links />
        </div>
      </div>
    </section>
  );
}

/** The state of Figure 2, by its names. */
function stateOf({ term, votedFor, commit, applied, peers }: ServerView): [string, string][] {
  const fields: [string, string][] = [
    ['currentTerm', String(term)],
    ['votedFor', votedFor === 0 ? '–' : nameOf(votedFor)],
    ['commitIndex', String(commit)],
    ['lastApplied', String(applied)],
  ];
  if (peers.length === 0) return fields;
  const list = (of: 'next' | 'match') =>
    peers.map(peer => `${nameOf(peer.id)}:${peer[of]}`).join(' ');
  return [...fields, ['nextIndex', list('next')], ['matchIndex', list('match')]];
}

function Do({ what, children }: { what: Act; children: string }) {
  return (
    <button type="button" onClick={() => act(what)}>
      {children}
    </button>
  );
}

function Servers() {
  const { frame } = shown.value!;
  const { ui } = words.value;
  const at = Math.min(chosenServer.value, frame.servers.length);
  const server = frame.servers[at - 1]!;
  const others = frame.servers.map(({ id }) => id).filter(id => id !== at);
  const isApart = others.every(id => frame.cuts.includes(`${at}>${id}`));
  const write = nextWrite(frame, at);
  return (
    <fieldset>
      <legend class="hidden">{ui.server}</legend>
      <div class="choice">
        {frame.servers.map(({ id }) => (
          <label key={id}>
            <input
              type="radio"
              name="server"
              checked={id === at}
              onChange={() => {
                chosenServer.value = id;
              }}
            />
            <span>{nameOf(id)}</span>
          </label>
        ))}
      </div>
      <Facts facts={stateOf(server)} />
      <div class="acts">
        {server.up ? (
          <>
            <Do what={{ do: 'crash', at }}>{ui.crash}</Do>
            <Do what={{ do: 'timeout', at }}>{ui.timeoutNow}</Do>
            <Do what={write}>{`${ui.put} ${write.command}`}</Do>
            <Do what={{ do: 'get', at, client: 'you', key: 'x' }}>{`${ui.read} x`}</Do>
            <Do what={{ do: 'snapshot', at }}>{ui.snapshot}</Do>
          </>
        ) : (
          <Do what={{ do: 'restart', at }}>{ui.restart}</Do>
        )}
        <Do what={{ do: 'wipe', at }}>{ui.wipe}</Do>
        {!isApart && <Do what={cutOff(frame, at)}>{ui.cutOff}</Do>}
        {frame.cuts.length > 0 && <Do what={{ do: 'heal' }}>{ui.healAll}</Do>}
      </div>
    </fieldset>
  );
}

/** The links between servers, each direction by itself. */
function Links() {
  const { servers, cuts } = shown.value!.frame;
  const { ui } = words.value;
  return (
    <details class="links">
      <summary>{ui.links}</summary>
      <table>
        <thead>
          <tr>
            <td>→</td>
            {servers.map(({ id }) => (
              <th scope="col" key={id}>
                {nameOf(id)}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {servers.map(({ id: from }) => (
            <tr key={from}>
              <th scope="row">{nameOf(from)}</th>
              {servers.map(({ id: to }) => (
                <td key={to}>{from !== to && <Link {...{ from, to, cuts }} />}</td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </details>
  );
}

function Link({ from, to, cuts }: { from: number; to: number; cuts: readonly string[] }) {
  const isCut = cuts.includes(`${from}>${to}`);
  return (
    <input
      type="checkbox"
      checked={!isCut}
      aria-label={`${nameOf(from)} → ${nameOf(to)}`}
      onChange={() => act({ do: isCut ? 'join' : 'cut', from, to })}
    />
  );
}

function Messages() {
  const { frame } = shown.value!;
  const { ui, messages } = words.value;
  const { flights } = frame;
  if (flights.length === 0) return null;
  const chosen = flights.find(({ id }) => id === chosenMessage.value);
  return (
    <fieldset class="messages">
      <legend>{ui.message}</legend>
      <div class="acts">
        {flights.slice(0, 12).map(flight => (
          <button
            type="button"
            class="small"
            key={flight.id}
            aria-pressed={flight.id === chosen?.id}
            title={messages[flight.kind].trim()}
            onClick={() => {
              chosenMessage.value = flight.id;
            }}
          >
            {nameOf(flight.from)}→{nameOf(flight.to)} {labelOf(flight)}
          </button>
        ))}
      </div>
      {chosen !== undefined && (
        <>
          <Facts
            facts={[
              ['term', String(chosen.term)],
              ...chosen.facts.filter(([, value]) => value !== ''),
            ]}
          />
          <div class="acts">
            <Do what={{ do: 'drop', message: chosen.id }}>{ui.drop}</Do>
            <Do what={{ do: 'delay', message: chosen.id }}>{ui.delay}</Do>
            <Do what={{ do: 'repeat', message: chosen.id }}>{ui.repeat}</Do>
          </div>
        </>
      )}
    </fieldset>
  );
}
