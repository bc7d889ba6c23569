/** A directive of nginx's configuration language. */
export interface Directive {
  readonly name: string;
  readonly words: readonly string[];
  readonly block?: readonly Directive[];
}

/** Space, a comment, punctuation, quoted text, or a word. */
const tokens = /\s+|#[^\n]*|([;{}])|"((?:\\.|[^"\\])*)"|'((?:\\.|[^'\\])*)'|((?!["'])(?:\\.|\$\{|[^\s;{\\])+)/gsy;
const escapes: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t' };

/** Undefined if a quote, a brace or a semicolon is missing. */
export function parseDirectives(text: string): readonly Directive[] | undefined {
  const open: Directive[][] = [[]];
  let pending: string[] = [];
  let end = 0;
  for (const [token, mark, ...forms] of text.matchAll(tokens)) {
    end += token.length;
    const word = forms.find((form) => form !== undefined);
    if (word !== undefined) pending.push(word.replaceAll(/\\(["'\\nrt])/g, (_, each: string) => escapes[each] ?? each));
    if (mark === undefined) continue;
    const [name, ...words] = pending;
    pending = [];
    if ((mark === '}') !== (name === undefined) || (mark === '}' && open.length === 1)) return undefined;
    const block = mark === '{' ? [] : undefined;
    if (name === undefined) open.pop();
    else open.at(-1)?.push({ name, words, ...(block && { block }) });
    if (block !== undefined) open.push(block);
  }
  return end === text.length && pending.length === 0 && open.length === 1 ? open[0] : undefined;
}
