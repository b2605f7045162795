// The words of the site's search.

/**
 * Chinese has no spaces, so each pair of adjacent characters counts as a word. VitePress sends this function to the
 * browser as text, so it must use nothing outside itself.
 */
export function tokenize(text: string): string[] {
  const words = text.match(/\p{sc=Han}+|[^\p{sc=Han}\p{Z}\p{P}\n\r]+/gu) ?? [];
  return words.flatMap(word => {
    const pairs = [...word.matchAll(/(?=(\p{sc=Han}{2}))/gu)].map(([, pair]) => pair!);
    return pairs.length > 0 ? pairs : [word];
  });
}
