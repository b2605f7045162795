// Calls the console's JSON API, and keeps answers current by polling.

import { signal } from '@preact/signals';
import { useEffect, useRef, useState } from 'preact/hooks';
import type { Actions, ApiErrorCode, ApiFailure, Reads } from '../../src/shared/console/api.ts';
import { recall, remember } from '../page/memory.ts';
import { renewedToken, setLinkKey } from './link-key.ts';

const READ_TIMEOUT_MS = 5000;
/** Longer than the members' own timeouts, whose errors say more. */
const ACTION_TIMEOUT_MS = 20_000;
/** A proxy's answers for a member that is down or slow. */
const GATEWAY_ERRORS = [502, 503, 504];

/** The console's URL, under whatever path it is mounted. */
export const consoleUrl = location.origin + location.pathname.replace(/\/+$/, '');

/** `NO_ANSWER`: the member is down or unreachable. `FOREIGN`: a proxy or the service's authentication has answered. */
export class CallError extends Error {
  readonly code: ApiErrorCode | 'NO_ANSWER' | 'FOREIGN';

  constructor(code: CallError['code'], message: string) {
    super(message);
    this.code = code;
  }
}

let token = recall('token', 'sessionStorage') ?? '';
/** Changes after each action and sign-in, so that everything is read again at once. */
const generation = signal(0);

export function setToken(value: string): void {
  token = value;
  remember('token', value, 'sessionStorage');
  generation.value += 1;
}

/** Takes the token from the link of `kontiki console`, and removes it from the address bar. */
function signInByLink(): void {
  const [, given, key = ''] = /^#token=([\w.]+)(?:&key=([\w.]+))?$/.exec(location.hash) ?? [];
  if (given === undefined) return;
  history.replaceState(null, '', location.pathname + location.search);
  setLinkKey(key);
  setToken(given);
}
signInByLink();
addEventListener('hashchange', signInByLink);

export function hasToken(): boolean {
  return token !== '';
}

export function read<Name extends keyof Reads>(
  name: Name,
  args: Reads[Name]['args'],
): Promise<Reads[Name]['answer']> {
  const given = Object.entries(args).filter(([, value]) => value !== undefined);
  const query = new URLSearchParams(given.map(([key, value]) => [key, String(value)]));
  return call(`${name}?${query}`, {}, READ_TIMEOUT_MS);
}

export async function act<Name extends keyof Actions>(
  name: Name,
  args: Actions[Name]['args'],
): Promise<Actions[Name]['answer']> {
  const headers = { 'Content-Type': 'application/json', 'X-Kontiki-Console': '1' };
  try {
    return await call(
      name,
      { method: 'POST', headers, body: JSON.stringify(args) },
      ACTION_TIMEOUT_MS,
    );
  } finally {
    generation.value += 1;
  }
}

function send(path: string, init: RequestInit, timeoutMs: number): Promise<Response> {
  const headers = { ...init.headers, ...(token !== '' && { Authorization: `Bearer ${token}` }) };
  const options = { ...init, headers, signal: AbortSignal.timeout(timeoutMs) };
  return fetch(`${consoleUrl}/_api/${path}`, options);
}

/** An admin port refuses a call before it acts, so the call may be repeated with a new token. */
async function sendSignedIn(...request: Parameters<typeof send>): Promise<Response> {
  const response = await send(...request);
  const renewed = await renewedToken(consoleUrl, response);
  if (renewed === null) return response;
  token = renewed;
  remember('token', token, 'sessionStorage');
  return send(...request);
}

async function call<Answer>(path: string, init: RequestInit, timeoutMs: number): Promise<Answer> {
  const response = await sendSignedIn(path, init, timeoutMs).catch(() => null);
  if (response === null) throw new CallError('NO_ANSWER', '');
  // Anything but a syntax error means that the connection broke or timed out during the body.
  const body: unknown = await response.json().catch(error => {
    if (error instanceof SyntaxError) return null;
    throw new CallError('NO_ANSWER', '');
  });
  if (response.ok && body !== null) return body as Answer;
  const { error } = (body ?? {}) as Partial<ApiFailure>;
  if (typeof error?.message === 'string') throw new CallError(error.code, error.message);
  if (GATEWAY_ERRORS.includes(response.status)) throw new CallError('NO_ANSWER', '');
  throw new CallError('FOREIGN', `HTTP ${response.status}`);
}

export interface Polled<Answer> {
  /** The last answer, which stays after an error. */
  readonly data: Answer | null;
  readonly error: CallError | null;
  /** The time at which `data` arrived, by the browser's clock. */
  readonly at: number;
}

const NOTHING = { data: null, error: null, at: 0 };

/** Repeats a read while the component is shown and the tab is visible. */
export function usePoll<Name extends keyof Reads>(
  name: Name,
  args: Reads[Name]['args'],
  intervalMs = 1000,
): Polled<Reads[Name]['answer']> {
  const key = JSON.stringify([name, args]);
  const [state, setState] = useState<Polled<Reads[Name]['answer']> & { key?: string }>(NOTHING);
  useRepeat(key, intervalMs, async isCurrent => {
    try {
      const data = await read(name, args);
      if (isCurrent()) setState({ key, data, error: null, at: Date.now() });
    } catch (error) {
      const failure = { key, error: error as CallError };
      if (isCurrent()) setState(old => ({ ...(old.key === key ? old : NOTHING), ...failure }));
    }
  });
  return state.key === key ? state : NOTHING;
}

/** Runs `step` now and again after each pause, one at a time. Starts over when `key` changes. */
export function useRepeat(
  key: string,
  intervalMs: number,
  step: (isCurrent: () => boolean) => Promise<void>,
): void {
  const latest = useRef(step);
  latest.current = step;
  useEffect(() => {
    let isCurrent = true;
    let isFirst = true;
    let timer: ReturnType<typeof setTimeout>;
    const run = async () => {
      const isDue = isFirst || !document.hidden;
      isFirst = false;
      if (isDue) await latest.current(() => isCurrent);
      if (isCurrent) timer = setTimeout(run, isDue ? intervalMs : 250);
    };
    void run();
    return () => {
      isCurrent = false;
      clearTimeout(timer);
    };
  }, [key, intervalMs, generation.value]);
}
