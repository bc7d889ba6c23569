/** Where the cursor is in a manifest. */
export interface CursorPlace {
  readonly apiVersion: string;
  readonly kind: string;
  /** From the object to the map that holds the cursor's field. List indexes are all 0. */
  readonly path: readonly (string | number)[];
  /** The field on the cursor's line; undefined while its name is being typed. */
  readonly field: string | undefined;
  /** The other fields of that map. */
  readonly siblings: readonly string[];
}

/** A field name, or the dash of a list item. */
interface Token {
  readonly name: string | undefined;
  readonly value: string;
  readonly column: number;
  readonly parent: Token | undefined;
  readonly children: Token[];
}

const lineForm = /^( *)((?:-(?: +|$))*)(?:["']?([^\s:#"']+)["']?:(?: +["']?([^\s"']*)|$))?/;

/** Reads only the indentation, because the text is seldom valid YAML while a name is being typed. */
export function cursorPlace(text: string, offset: number): CursorPlace | undefined {
  const newRoot = (): Token => ({ name: '', value: '', column: -1, parent: undefined, children: [] });
  const cursorLine = text.slice(0, offset).split('\n').length - 1;
  let last = newRoot();
  let cursor: Token | undefined;
  for (const [index, line] of text.split('\n').entries()) {
    if (line.startsWith('---')) {
      if (index >= cursorLine) break;
      last = newRoot();
      continue;
    }
    const [, indent = '', dashes = '', name, value = ''] = lineForm.exec(line) ?? [];
    for (const dash of dashes.matchAll(/-/g)) last = added(last, undefined, '', indent.length + dash.index);
    if (name !== undefined || index === cursorLine)
      last = added(last, name ?? '', value, indent.length + dashes.length);
    if (index === cursorLine) cursor = last;
  }
  return cursor && placeOf(cursor);
}

function added(last: Token, name: string | undefined, value: string, column: number): Token {
  let parent = last;
  // The dashes of a list may be in the same column as its field.
  const isParent = (token: Token): boolean =>
    token.column < column || (token.column === column && name === undefined && token.name !== undefined);
  while (parent.parent !== undefined && !isParent(parent)) parent = parent.parent;
  const token = { name, value, column, parent, children: [] };
  parent.children.push(token);
  return token;
}

function placeOf(cursor: Token): CursorPlace | undefined {
  let chain: Token[] = [];
  for (let token = cursor.parent; token !== undefined; token = token.parent) chain.unshift(token);
  const fieldOf = (name: string): string | undefined => chain[0]?.children.find((each) => each.name === name)?.value;
  if (fieldOf('kind')?.endsWith('List') === true && chain[1]?.name === 'items') chain = chain.slice(2);
  const [apiVersion, kind] = [fieldOf('apiVersion'), fieldOf('kind')];
  if (apiVersion === undefined || kind === undefined) return undefined;
  const siblings = (cursor.parent?.children ?? []).flatMap((each) => (each === cursor ? [] : (each.name ?? [])));
  return {
    apiVersion,
    kind,
    path: chain.slice(1).map(({ name }) => name ?? 0),
    field: cursor.name || undefined,
    siblings,
  };
}
