import { expect, test } from 'vitest';
import { addressIn, type ClusterView, checkAddition, checkRemoval } from './member-checks.ts';

function sightOf(names: readonly string[], isStrict: boolean): ClusterView {
  const members = names.map((name, i) => ({
    id: BigInt(i),
    name,
    peerUrls: [],
    clientUrls: [],
    isLearner: false,
  }));
  return { members, isStrict, isConnected: id => names[Number(id)] !== '' };
}

test('without the strict check a change may count on members that have not started', () => {
  for (const check of [
    (sight: ClusterView) => checkAddition(sight, false, 1),
    (sight: ClusterView) => checkRemoval(sight, 0n),
  ]) {
    expect(() => check(sightOf(['a', 'b', ''], true))).toThrow('not enough started');
    expect(() => check(sightOf(['a', 'b', ''], false))).not.toThrow();
  }
});

test('the last voter stays even then', () => {
  expect(() => checkRemoval(sightOf(['a'], false), 0n)).toThrow('not enough started');
});

test.each(['a'.repeat(256), 'ä'.repeat(200)])('a host name of over 255 bytes is refused', host => {
  expect(() => addressIn(['http://a:1', `http://${host}:1`])).toThrow(/URLs are invalid/);
});
