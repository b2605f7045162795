// The parsers of text that users hand in.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { serveSettings } from '../../../src/cli/serve/serve-config.ts';
import { SERVE_FLAGS } from '../../../src/cli/serve/serve-flags.ts';
import { parseTxnJson } from '../../../src/cli/store/txn-json.ts';
import { parseTxnText, TxnTextError } from '../../../src/cli/store/txn-text.ts';
import { fileFailure } from '../../../src/cli/terminal/file-failure.ts';
import { CliError } from '../../../src/cli/terminal/report.ts';
import { HistoryError } from '../../../src/verify/check/history.ts';
import { EdnError } from '../../../src/verify/check/readers/edn.ts';
import { readJepsenAppend, readJepsenRegister } from '../../../src/verify/check/readers/jepsen.ts';
import { readJsonLines } from '../../../src/verify/check/readers/json-lines.ts';
import { suiteDirectory } from '../../support/directories.ts';
import { fuzz } from './fuzz.ts';

const directory = suiteDirectory();

const CONFIG = `---
name: &name a
initial-cluster-token: *name
initial-cluster: a=http://127.0.0.1:2380
listen-client-urls: [http://127.0.0.1:2379, "http://[::1]:2379"]
quota-backend-bytes: 8.589934592e+09
auto-compaction-retention: '8'
socket-options: {reuse-port: no}
client-transport-security:
  <<: {auto-tls: false}
  cert-file:
log-outputs:
  - stderr
`;
const YAML_TOKENS = ['\n---\n', '&x ', '*x ', '*name', '!!binary ', '? ', '- ', '<<: ', '%YAML '];
const YAML_VALUES = [
  'x',
  '-1',
  '0',
  '1e30',
  'true',
  '[[a]]',
  '{a: b}',
  '&x [*x]',
  'http://',
  'a=,=',
];

fuzz('config file', {
  inputs: 150,
  make: mutator =>
    mutator.below(2) === 0
      ? mutator.text(CONFIG, YAML_TOKENS)
      : `${CONFIG}${mutator.pick([...SERVE_FLAGS.names])}: ${mutator.pick(YAML_VALUES)}`,
  parse(text) {
    const file = join(directory, 'etcd.yml');
    writeFileSync(file, text);
    return serveSettings(['--config-file', file], {});
  },
  isTyped: error => error instanceof CliError || fileFailure(error) !== null,
});

const TXN_TEXT = String.raw`# a lock
version("lock") = 0
value("a\x01") != "caf\u00e9\n"
lease(x) = 1f

put lock 'me'
get config/ --prefix

del "\U0001F600\101"
`;
const TXN = {
  compare: [{ key: 'lock', target: 'version', result: '=', value: 0 }],
  success: [{ put: { key: 'lock', value: 'me' } }, { del: { key: 'a', prefix: true } }],
  failure: [{ get: { key: 'lock' } }],
};

fuzz('transaction as text', {
  inputs: 1000,
  make: mutator => mutator.text(TXN_TEXT),
  parse: parseTxnText,
  isTyped: error => error instanceof TxnTextError,
});

fuzz('transaction as JSON', {
  inputs: 1000,
  make: mutator =>
    mutator.below(2) === 0
      ? mutator.text(JSON.stringify(TXN))
      : String(JSON.stringify(mutator.value(TXN))),
  parse: parseTxnJson,
  // Its own errors are plain ones. A TypeError or RangeError would be a bug.
  isTyped: error => error instanceof Error && error.name === 'Error',
});

const JEPSEN_LOG = `INFO [10:00:00] jepsen worker 0 - jepsen.util 0\t:invoke\t:cas\t[1 2]
INFO  jepsen.util - 0\t:fail\t:cas\t[1 2]\t:timeout
1\t:invoke\t:read\tnil
1\t:ok\t:read\t1
`;
const JEPSEN_EDN = `[#jepsen.history.Op{:process 0, :type :invoke, :f :append, :key "a", :value "x\\n"}
{:process :nemesis, :type :info, :f :start, :value #{"n1" (2N)}} ; comment
{:process 0, :type :ok, :f :append, :key "a", :value #_ 1 "x"}]`;
const JSON_LINES = `{"process":1,"callTime":0,"returnTime":1,"outcome":"ok","input":1,"output":2}
{"process":2,"callTime":0,"returnTime":null,"outcome":"unknown","input":{"a":[1]}}`;

for (const [name, sample, read] of [
  ['Jepsen log', JEPSEN_LOG, readJepsenRegister],
  ['Jepsen EDN', JEPSEN_EDN, readJepsenAppend],
  ['JSON lines', JSON_LINES, readJsonLines],
] as const) {
  fuzz(name, {
    inputs: 500,
    make: mutator => mutator.text(sample, ['#_', '#{', ':ok', ':info']),
    parse(text) {
      if (read(text).length === 0) throw new Error('an empty history was returned');
    },
    isTyped: error => error instanceof HistoryError || error instanceof EdnError,
  });
}
