// The operations that show why a lab's run is not linearizable: a lane for each client, a bar from call to return.

import type { LabOperation } from '../engine/lab-history.ts';
import { news, words } from './store.ts';

export function History() {
  const operations = news.value?.kind === 'log' ? news.value.finding.operations : [];
  if (operations.length === 0) return null;
  const { ui, said } = words.value;
  const clients = [...new Set(operations.map(({ client }) => client))];
  // One column for each call and return. On a scale of time, most operations would be too short to see.
  const events = operations
    .flatMap(({ span }) => span.map(event => event ?? Infinity))
    .sort((a, b) => a - b);
  const columnsOf = ({ span: [call, end] }: LabOperation): string =>
    `${events.indexOf(call) + 2} / ${end === null ? -1 : events.indexOf(end) + 3}`;
  return (
    <figure class="history">
      <figcaption>{ui.history}</figcaption>
      <div style={{ '--events': events.length }}>
        {clients.map((client, lane) => (
          <b key={client} style={{ gridRow: lane + 1, gridColumn: 1 }}>
            {client}
          </b>
        ))}
        {operations.map(operation => (
          <p
            key={operation.span[0]}
            class={operation.isWrong ? 'wrong' : operation.returnedAt === null ? 'pending' : ''}
            style={{
              '--lane': clients.indexOf(operation.client) + 1,
              '--span': columnsOf(operation),
            }}
          >
            <code>{operation.text}</code>
            <small>
              <b>{operation.client} </b>
              {Math.round(operation.calledAt)} –{' '}
              {operation.returnedAt === null ? '?' : Math.round(operation.returnedAt)} ms
              {operation.answeredBy !== undefined && ` · ${said.answeredBy(operation.answeredBy)}`}
            </small>
          </p>
        ))}
      </div>
    </figure>
  );
}
