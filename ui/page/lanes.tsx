// Time from left to right, a lane for each server, a line for each message.

import { computed } from '@preact/signals';
import type { Flight, Frame, Spell, Step } from '../engine/frame.ts';
import { go } from './moves.ts';
import { isLabRun, isNarrow, nameOf, shown, words } from './store.ts';

const LEFT = 44;
const LANE = 26;
const TOP = 14;

const USUAL_SPAN_MS = 150;
const SPANS_MS = [6, 15, 30, 60, USUAL_SPAN_MS, 300, 600, 1500, 3000, 6000];
/** The shown time is at least this many times as long as a message takes. */
const FLIGHTS_SHOWN = 6;

/** Fits the network's delay. In the lab that ranges from 0.5 ms to seconds, so the newest message decides. */
const spanMs = computed(() => {
  const { frame, run } = shown.value!;
  const newest = isLabRun.value ? frame.trails.at(-1) : undefined;
  const needed =
    newest === undefined
      ? Math.max(USUAL_SPAN_MS, FLIGHTS_SHOWN * run.settings.delayMs)
      : Math.max(
          FLIGHTS_SHOWN * (newest.arrivesAt - newest.sentAt),
          2 * (frame.at - newest.sentAt),
        );
  return SPANS_MS.find(ms => ms >= needed) ?? SPANS_MS.at(-1)!;
});

/**
 * `now`: where now is; to the right of it is what is still under way. On a narrow page less time is
 * shown, not smaller letters.
 */
const view = computed(() => {
  const ms = spanMs.value;
  return isNarrow.value ? { width: 420, now: 360, ms: ms / 2 } : { width: 900, now: 800, ms };
});

export function Lanes() {
  const { frame, steps } = shown.value!;
  const { ui } = words.value;
  const { width, now, ms } = view.value;
  const height = TOP + frame.servers.length * LANE + 16;
  const flights = [...frame.trails, ...frame.flights].filter(f => f.arrivesAt > frame.at - ms);
  return (
    <section class="lanes" aria-label={ui.time}>
      <svg viewBox={`0 0 ${width} ${height}`} aria-hidden="true">
        <clipPath id="past">
          <rect x={LEFT} y={0} width={width - LEFT} height={height} />
        </clipPath>
        <g clip-path="url(#past)">
          {frame.servers.map(({ id }) => (
            <Lane key={id} id={id} frame={frame} />
          ))}
          {flights.map(flight => (
            <Line key={`${flight.id}/${flight.lost}`} flight={flight} now={frame.at} />
          ))}
          {steps.map(step => (
            <Dot key={step.n} step={step} now={frame.at} />
          ))}
        </g>
        {frame.servers.map(({ id }) => (
          <text key={id} class="name" x={LEFT - 8} y={yOf(id) + 4}>
            {nameOf(id)}
          </text>
        ))}
        <line class="now" x1={now} x2={now} y1={4} y2={height - 14} />
        <text class="scale" x={now} y={height - 2}>
          {Math.round(frame.at)} ms
        </text>
        <text class="scale" x={xOf(frame.at - spanMs.value / 3, frame.at)} y={height - 2}>
          −{spanMs.value / 3}
        </text>
      </svg>
    </section>
  );
}

function xOf(time: number, at: number): number {
  const { now, ms } = view.value;
  return now + ((time - at) * (now - LEFT)) / ms;
}

function yOf(id: number): number {
  return TOP + (id - 0.5) * LANE;
}

function Lane({ id, frame: { spells, at } }: { id: number; frame: Frame }) {
  const own = spells.filter(({ node }) => node === id);
  return (
    <g>
      {own.map((spell, i) => {
        const end = own[i + 1]?.from ?? at;
        if (end < at - view.value.ms) return null;
        return (
          <Role
            key={`${spell.from}/${spell.role}/${spell.term}`}
            spell={spell}
            end={end}
            now={at}
          />
        );
      })}
    </g>
  );
}

function Role({ spell, end, now }: { spell: Spell; end: number; now: number }) {
  const { node, from, role, term } = spell;
  const x = Math.max(LEFT, xOf(from, now));
  const thick = role === 'leader' ? 12 : 6;
  const width = Math.max(0, xOf(end, now) - x);
  return (
    <rect
      class={`spell tinted ${role}`}
      style={{ '--term': term }}
      {...{ x, width, y: yOf(node) - thick / 2, height: thick }}
    />
  );
}

function Line({ flight, now }: { flight: Flight; now: number }) {
  const { from, to, sentAt, arrivesAt, lost, granted } = flight;
  const end = Math.min(now, arrivesAt);
  const way = (end - sentAt) / Math.max(1, arrivesAt - sentAt);
  const reach = lost ? 0.5 : 1;
  const x1 = xOf(sentAt, now);
  const y1 = yOf(from);
  const x2 = xOf(end, now);
  const y2 = y1 + (yOf(to) - y1) * way * reach;
  return (
    <g class={`line ${granted === null ? 'asks' : 'answers'} ${lost ? 'lost' : ''}`}>
      <line {...{ x1, y1, x2, y2 }} />
      {arrivesAt > now && !lost && (
        <line class="ahead" x1={x2} y1={y2} x2={xOf(arrivesAt, now)} y2={yOf(to)} />
      )}
      {lost && arrivesAt <= now && (
        <text x={x2} y={y2 + 4}>
          ✕
        </text>
      )}
    </g>
  );
}

function Dot({ step: { n, at, node, size }, now }: { step: Step; now: number }) {
  if (node === 0 || size === 'event') return null;
  return (
    <circle
      class={`dot ${size}`}
      cx={xOf(at, now)}
      cy={yOf(node)}
      r={size === 'turn' ? 4 : 2.2}
      onClick={() => go(n)}
    />
  );
}
