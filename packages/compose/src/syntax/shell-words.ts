const word = /[^\s'"\\]+|'([^']*)'|"((?:\\[\s\S]|[^"\\])*)"|\\([\s\S])/y;

/**
 * Splits a command line as a shell would, handling only words, quotes and backslashes. Undefined if a quote is
 * unterminated.
 */
export function shellWords(line: string): readonly string[] | undefined {
  const words: string[] = [];
  let position = 0;
  while (position < line.length) {
    position += /^\s*/.exec(line.slice(position))?.[0].length ?? 0;
    if (position >= line.length) break;
    let text = '';
    while (position < line.length && !/\s/.test(line.charAt(position))) {
      word.lastIndex = position;
      const found = word.exec(line);
      if (found === null) return undefined;
      const [whole, single, double, escaped] = found;
      text += single ?? double?.replaceAll(/\\(["\\$`\n])/g, '$1') ?? escaped ?? whole;
      position += whole.length;
    }
    words.push(text);
  }
  return words;
}

export { shellWord } from '@berth/api';
