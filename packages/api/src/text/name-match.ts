/** The lower-case words of a search text. A slash separates words too, as in `deploy/web`. */
export function searchWords(text: string): readonly string[] {
  return text
    .toLowerCase()
    .split(/[\s/]+/)
    .filter((word) => word !== '');
}

/**
 * How well a lower-case word matches a name: 0 for the whole name, 1 for its start, 2 for the start of one of its parts,
 * and 3 for any other place. Undefined if the name does not contain the word.
 */
export function nameRank(name: string, word: string): number | undefined {
  const text = name.toLowerCase();
  const first = text.indexOf(word);
  if (first < 0) return undefined;
  if (first === 0) return text.length === word.length ? 0 : 1;
  return ['-', '.', ':', ' '].some((separator) => text.includes(separator + word)) ? 2 : 3;
}
