import { expect, test } from 'vitest';
import { answerOf, requestOf } from './heads.ts';
import { withoutOwnPort } from './redirects.ts';

const fieldOf = (line: string) => ({
  name: line.split(':')[0]!.toLowerCase(),
  line: `${line}\r\n`,
});

function rewritten(host: string, line: string): string {
  const request = requestOf({
    firstLine: 'GET / HTTP/1.1\r\n',
    fields: [fieldOf(`Host: ${host}`)],
  });
  const answer = answerOf({ firstLine: 'HTTP/1.1 301\r\n', fields: [fieldOf(line)] }, request);
  return withoutOwnPort(answer, request, 41234).fields[0]!.line.slice(0, -2);
}

test.each([
  ['shop:8001', 'Location: http://shop:41234/docs/', 'Location: http://shop:8001/docs/'],
  ['shop', 'location:HTTPS://www.shop:41234', 'location:HTTPS://www.shop'],
  ['shop:81', 'Location: //a:b@shop:41234?c', 'Location: //a:b@shop:81?c'],
  ['[fd00::1]:81', 'Location: http://127.0.0.1:41234/', 'Location: http://[fd00::1]:81/'],
  ['shop', 'Location: http://[::1]:41234#a', 'Location: http://shop#a'],
  ['shop:81', 'Refresh: 5; URL=http://localhost:41234/a', 'Refresh: 5; URL=http://shop:81/a'],
  ['shop:81', "Refresh: 0;url='http://shop:41234'", "Refresh: 0;url='http://shop:81'"],
  ['no/host$&', 'Location: http://localhost:41234/', 'Location: http://localhost/'],
])(
  'rule redirects: with the host %s, %s gets the port that the client has used',
  (host, line, wanted) => expect(rewritten(host, line)).toBe(wanted),
);

test.each([
  'Location: http://shop:4123/',
  'Location: http://shop:412345/',
  'Location: /login?next=http://shop:41234/',
  'Location: http://other/?next=http://shop:41234/',
  'Location: http://shop:41234@other/',
  'Link: http://shop:41234/',
])('%s keeps its bytes', line => expect(rewritten('shop:81', line)).toBe(line));
