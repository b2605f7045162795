// The last requests of the clients with their outcomes, and the earlier writes that were lost.

import { nameOf, shown, words } from './store.ts';

const ROWS = 5;

export function Clients() {
  const { requests } = shown.value!.frame;
  const { ui, remark } = words.value;
  if (requests.length === 0) return null;
  const lost = requests.slice(0, -ROWS).filter(({ state }) => state === 'lost');
  return (
    <table class="clients">
      <caption>{ui.clients}</caption>
      <tbody>
        {lost.length > 0 && (
          <tr class="lost">
            <td colSpan={3}>
              <code>{lost.map(({ text }) => text).join(' ')}</code>
            </td>
            <td>{ui.lost}</td>
          </tr>
        )}
        {requests.slice(-ROWS).map(({ id, client, at, text, state, answer }) => (
          <tr key={id} class={state}>
            <th scope="row">{client}</th>
            <td>→ {nameOf(at)}</td>
            <td>
              <code>{text}</code>
            </td>
            <td>
              {ui[state]}{' '}
              {answer !== '' &&
                (state === 'refused' ? <q>{remark(answer)}</q> : <code>{answer}</code>)}
            </td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}
