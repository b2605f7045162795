// Calls a console's JSON API as the page does.

import type { Actions, ApiFailure, Reads } from '../../src/shared/console/api.ts';

/** Rejects with an error whose message begins with the API's error code. */
export class ConsoleClient {
  readonly url: string;
  readonly #headers: Record<string, string>;

  /** @param url The address of the page. */
  constructor(url: string, token?: string) {
    this.url = url;
    this.#headers = token === undefined ? {} : { authorization: `Bearer ${token}` };
  }

  read<Name extends keyof Reads>(
    name: Name,
    args: Partial<Reads[Name]['args']> = {},
  ): Promise<Reads[Name]['answer']> {
    const query = new URLSearchParams(args as Record<string, string>);
    return answerOf(fetch(`${this.url}/_api/${name}?${query}`, { headers: this.#headers }));
  }

  act<Name extends keyof Actions>(
    name: Name,
    args: Actions[Name]['args'],
  ): Promise<Actions[Name]['answer']> {
    const headers = { ...this.#headers, 'x-kontiki-console': '1' };
    const request = { method: 'POST', headers, body: JSON.stringify(args) };
    return answerOf(fetch(`${this.url}/_api/${name}`, request));
  }

  async signIn(name: string, password = 'secret'): Promise<ConsoleClient> {
    const { token } = await this.act('sign-in', { name, password });
    return new ConsoleClient(this.url, token);
  }
}

async function answerOf<Answer>(request: Promise<Response>): Promise<Answer> {
  const response = await request;
  const body: unknown = await response.json();
  if (response.ok) return body as Answer;
  const { code, message } = (body as ApiFailure).error;
  throw new Error(`${code}: ${message}`);
}
