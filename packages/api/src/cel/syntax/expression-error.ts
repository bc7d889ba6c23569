/** A compile error in an expression, with its position. */
export class ExpressionError extends Error {
  constructor(text: string, at: number, detail: string) {
    super(`ERROR: <input>:${place(text, at)}: ${detail}`);
    this.name = 'ExpressionError';
  }
}

/** `line:column`, both from 1. */
function place(text: string, at: number): string {
  const before = text.slice(0, at);
  const lineStart = before.lastIndexOf('\n') + 1;
  return `${before.split('\n').length}:${[...before.slice(lineStart)].length + 1}`;
}
