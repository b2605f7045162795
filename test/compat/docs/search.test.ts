import { expect, test } from 'vitest';
import { tokenize } from '../../../site/.vitepress/search.ts';

test.each(['选举', '领导者', 'Raft', 'joinCluster'])(
  'the search finds %s inside a sentence',
  word => {
    const indexed = tokenize('joinCluster() 用Raft选举出新的领导者。');
    expect(tokenize(word)).not.toEqual([]);
    expect(indexed).toEqual(expect.arrayContaining(tokenize(word)));
  },
);
