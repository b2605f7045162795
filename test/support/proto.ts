// The messages of the API as proto/ has them: to write their codecs, and to test them against protobufjs.

import { join } from 'node:path';
import protobuf from 'protobufjs';

const FILES = ['rpc', 'kv', 'auth', 'v3election', 'v3lock', 'health', 'kontiki'];

export function loadProto(options: protobuf.IParseOptions = {}): protobuf.Root {
  const directory = join(import.meta.dirname, '../../proto');
  const root = new protobuf.Root().loadSync(
    FILES.map(name => join(directory, `${name}.proto`)),
    options,
  );
  root.resolveAll();
  return root;
}

/** A field's name in src/etcd/api: peerURLs is peerUrls there, remaining_TTL remainingTtl, targetID targetId. */
export function nameInCode(name: string): string {
  const words = name
    .replace('URLs', 'Urls')
    .replace('TTL', 'Ttl')
    .replace('ID', 'Id')
    .replace(/_(\w)/g, (_, letter: string) => letter.toUpperCase());
  return words[0]!.toLowerCase() + words.slice(1);
}
