import { readBlockText, readDoubleQuoted, readPlainText, readSingleQuoted } from './scalar-text.ts';
import { excerpt, isBlankOrEnd, type TextCursor } from './text-cursor.ts';
import { emptyNode, type YamlBudget, type YamlNode, type YamlPair } from './yaml-node.ts';

/** `&name` and `!tag` in front of a node. */
interface Properties {
  readonly anchor: string | undefined;
  readonly tag: string | undefined;
  readonly start: number;
}

const flowEnds = ',]}';
/** A plain scalar cannot start with one of these. */
const reserved = ',[]{}#&*!|>\'"%@`';

export const unexpectedContent = 'unexpected content: check the indentation and the quotes';

/**
 * Parses one document into nodes, in one pass. Blocks follow their indentation. As in libyaml, and so in kubectl,
 * quoted and flow content may continue at any indentation.
 */
export class NodeReader {
  readonly #cursor: TextCursor;
  readonly #budget: YamlBudget;
  /** The latest definition of each anchor, with its offset. */
  readonly #anchors = new Map<string, { readonly node: YamlNode; readonly start: number }>();

  constructor(cursor: TextCursor, budget: YamlBudget) {
    this.#cursor = cursor;
    this.#budget = budget;
  }

  /** Parses the root node. The cursor is at the start of the document, or after `---`. */
  read(isBehindMarker: boolean): YamlNode {
    return this.#blockNode({ indent: -1, mayNest: !isBehindMarker, mayBeFlush: false });
  }

  /**
   * Parses the next node of a block at column `indent`; an empty scalar if there is none. `mayNest`: another block may
   * start on this line, as after a dash. `mayBeFlush`: a list may have the same indentation as its key.
   */
  #blockNode(place: { readonly indent: number; readonly mayNest: boolean; readonly mayBeFlush: boolean }): YamlNode {
    const cursor = this.#cursor;
    const { indent, mayBeFlush } = place;
    const before = cursor.position;
    const isOver = (): boolean =>
      cursor.isAtDocumentEnd() ||
      cursor.column < indent ||
      (cursor.column === indent && !(mayBeFlush && cursor.isAtIndicator('-')));
    const onNewLine = cursor.skip();
    if (isOver()) return emptyNode(before);
    const mayNest = place.mayNest || onNewLine;
    const { position: start, column, lineStart } = cursor;
    const properties = this.#properties();
    if (properties === undefined) return this.#blockContent(indent, column, mayNest);
    if (cursor.skip() || cursor.isAtDocumentEnd()) {
      const read = (): YamlNode => this.#blockNode({ indent, mayNest: true, mayBeFlush });
      return this.#described(isOver() ? emptyNode(start) : this.#budget.within(cursor, read), properties);
    }
    const node = this.#described(this.#inlineNode(indent), properties);
    return this.#isKey(lineStart) ? this.#blockMap(column, mayNest, node) : node;
  }

  /** Parses a list, a map or a single node. The cursor is at its first character. */
  #blockContent(indent: number, column: number, mayNest: boolean): YamlNode {
    const cursor = this.#cursor;
    if (cursor.isAtIndicator('-')) return this.#blockList(column, mayNest);
    if (cursor.isAtIndicator('?')) return this.#blockMap(column, mayNest);
    const { lineStart } = cursor;
    const first = this.#inlineNode(indent);
    return this.#isKey(lineStart) ? this.#blockMap(column, mayNest, first) : first;
  }

  /** Whether what was just read, and began in the line at `lineStart`, is followed by a colon in that line. */
  #isKey(lineStart: number): boolean {
    const cursor = this.#cursor;
    if (cursor.lineStart !== lineStart) return false;
    cursor.skipBlanks();
    return cursor.isAtIndicator(':');
  }

  #blockList(column: number, mayNest: boolean): YamlNode {
    const cursor = this.#cursor;
    const start = cursor.position;
    if (!mayNest) cursor.fail('a list must start on its own line, not after a key');
    cursor.rejectTab();
    const items: YamlNode[] = [];
    return this.#budget.within(cursor, () => {
      do {
        this.#budget.countEntry(cursor);
        cursor.position++;
        items.push(this.#blockNode({ indent: column, mayNest: true, mayBeFlush: false }));
        cursor.skip();
      } while (cursor.column === column && !cursor.isAtDocumentEnd() && cursor.isAtIndicator('-'));
      this.#rejectDeeper(column);
      return { kind: 'list', start, items };
    });
  }

  /** `first` is the first key if it has already been read; the cursor is then at its colon. */
  #blockMap(column: number, mayNest: boolean, first?: YamlNode): YamlNode {
    const cursor = this.#cursor;
    const start = first?.start ?? cursor.position;
    if (!mayNest)
      cursor.fail('a map cannot begin here: put the value in quotes, or the map on a line of its own', start);
    cursor.rejectTab();
    const pairs: YamlPair[] = [];
    return this.#budget.within(cursor, () => {
      let known = first;
      do {
        this.#budget.countEntry(cursor);
        pairs.push(this.#blockPair(column, known));
        known = undefined;
        cursor.skip();
      } while (cursor.column === column && !cursor.isAtDocumentEnd() && !cursor.isAtIndicator('-'));
      this.#rejectDeeper(column);
      return { kind: 'map', start, pairs };
    });
  }

  #rejectDeeper(column: number): void {
    const cursor = this.#cursor;
    if (cursor.column <= column || cursor.isAtDocumentEnd()) return;
    cursor.rejectTab();
    cursor.fail(unexpectedContent);
  }

  #blockPair(column: number, known: YamlNode | undefined): YamlPair {
    const cursor = this.#cursor;
    if (known === undefined && cursor.isAtIndicator('?')) {
      cursor.position++;
      const key = this.#blockNode({ indent: column, mayNest: true, mayBeFlush: false });
      cursor.skip();
      if (cursor.column !== column || !cursor.isAtIndicator(':')) return { key, value: emptyNode(cursor.position) };
      cursor.position++;
      return { key, value: this.#blockNode({ indent: column, mayNest: true, mayBeFlush: false }) };
    }
    const key = known ?? this.#blockKey(column);
    cursor.position++;
    return { key, value: this.#blockNode({ indent: column, mayNest: false, mayBeFlush: true }) };
  }

  #blockKey(column: number): YamlNode {
    const cursor = this.#cursor;
    const { position, lineStart } = cursor;
    const properties = this.#properties();
    if (properties !== undefined) cursor.skipBlanks();
    const key = cursor.isAtIndicator(':') ? emptyNode(position) : this.#inlineNode(column);
    if (!this.#isKey(lineStart)) cursor.fail('a key must be followed by a colon and a space', position);
    return properties === undefined ? key : this.#described(key, properties);
  }

  /** Parses a scalar, an alias or a flow collection. */
  #inlineNode(indent: number): YamlNode {
    const cursor = this.#cursor;
    const first = cursor.text[cursor.position] ?? '';
    if (first !== '|' && first !== '>') return this.#node({ indent, inFlow: false });
    const start = cursor.position;
    return { kind: 'text', start, text: readBlockText(cursor, indent), isPlain: false };
  }

  #node(context: { readonly indent: number; readonly inFlow: boolean }): YamlNode {
    const cursor = this.#cursor;
    const start = cursor.position;
    const first = cursor.text[start] ?? '';
    switch (first) {
      case '"':
        return { kind: 'text', start, text: readDoubleQuoted(cursor), isPlain: false };
      case "'":
        return { kind: 'text', start, text: readSingleQuoted(cursor), isPlain: false };
      case '[':
        return this.#flowList();
      case '{':
        return this.#flowMap();
      case '*':
        return this.#alias();
      case '-':
      case '?':
      case ':':
        if (!isBlankOrEnd(cursor.code(1))) break;
        return cursor.fail(`a value cannot begin with "${first} "`);
      default:
        if (reserved.includes(first)) cursor.fail(`a value that begins with ${first} needs quotes`);
    }
    return { kind: 'text', start, text: readPlainText(cursor, context), isPlain: true };
  }

  #flowList(): YamlNode {
    const cursor = this.#cursor;
    const start = cursor.position;
    const items: YamlNode[] = [];
    return this.#budget.within(cursor, () => {
      this.#flowEntries(']', () => {
        const pairStart = cursor.position;
        const pair = this.#flowPair();
        items.push(
          pair.value === undefined
            ? pair.key
            : { kind: 'map', start: pairStart, pairs: [{ ...pair, value: pair.value }] },
        );
      });
      return { kind: 'list', start, items };
    });
  }

  #flowMap(): YamlNode {
    const cursor = this.#cursor;
    const start = cursor.position;
    const pairs: YamlPair[] = [];
    return this.#budget.within(cursor, () => {
      this.#flowEntries('}', () => {
        const { key, value } = this.#flowPair();
        pairs.push({ key, value: value ?? emptyNode(cursor.position) });
      });
      return { kind: 'map', start, pairs };
    });
  }

  /** Parses comma-separated entries up to the closing bracket. A trailing comma is allowed. */
  #flowEntries(close: ']' | '}', readEntry: () => void): void {
    const cursor = this.#cursor;
    const open = cursor.position++;
    for (;;) {
      cursor.skip();
      if (cursor.text[cursor.position] === close) break;
      if (cursor.isAtDocumentEnd()) cursor.fail(`the closing ${close} is missing`, open);
      this.#budget.countEntry(cursor);
      readEntry();
      cursor.skip();
      if (cursor.text[cursor.position] === ',') cursor.position++;
      else if (cursor.isAtDocumentEnd()) cursor.fail(`the closing ${close} is missing`, open);
      else if (cursor.text[cursor.position] !== close) cursor.fail(`expected a comma or ${close}`);
    }
    cursor.position++;
  }

  #flowPair(): { readonly key: YamlNode; readonly value: YamlNode | undefined } {
    const cursor = this.#cursor;
    const start = cursor.position;
    const isExplicit = cursor.isAtIndicator('?');
    if (isExplicit) {
      cursor.position++;
      cursor.skip();
    }
    const key = this.#flowNode();
    cursor.skip();
    const isPair = cursor.text[cursor.position] === ':';
    if (cursor.position === start) cursor.fail('expected a value');
    if (!isPair) return { key, value: isExplicit ? emptyNode(cursor.position) : undefined };
    cursor.position++;
    cursor.skip();
    return { key, value: this.#flowNode() };
  }

  #flowNode(): YamlNode {
    const cursor = this.#cursor;
    const start = cursor.position;
    const properties = this.#properties();
    if (properties !== undefined) cursor.skip();
    const next = cursor.text[cursor.position] ?? '';
    const isEmpty = flowEnds.includes(next) || cursor.isAtIndicator(':');
    const node = isEmpty ? emptyNode(start) : this.#node({ indent: -1, inFlow: true });
    return properties === undefined ? node : this.#described(node, properties);
  }

  #properties(): Properties | undefined {
    const cursor = this.#cursor;
    const start = cursor.position;
    let anchor: string | undefined;
    let tag: string | undefined;
    for (;;) {
      const first = cursor.text[cursor.position];
      if (first === '&' && anchor === undefined) anchor = this.#name();
      else if (first === '!' && tag === undefined) tag = `!${this.#name(/<[^>\s]*>|[^\s,[\]{}]*/y)}`;
      else break;
      if (!isBlankOrEnd(cursor.code()) && !flowEnds.includes(cursor.text[cursor.position] ?? ''))
        cursor.fail('a space is missing here');
      const { position } = cursor;
      cursor.skipBlanks();
      if (cursor.text[cursor.position] !== '&' && cursor.text[cursor.position] !== '!') {
        cursor.position = position;
        break;
      }
    }
    return anchor === undefined && tag === undefined ? undefined : { anchor, tag, start };
  }

  /** The name after `&`, `*` or `!`. */
  #name(form = /[^\s,[\]{}:]+/y): string {
    const cursor = this.#cursor;
    form.lastIndex = cursor.position + 1;
    const name = form.exec(cursor.text)?.[0] ?? cursor.fail(`expected a name after ${cursor.text[cursor.position]}`);
    cursor.position += 1 + name.length;
    return name;
  }

  #alias(): YamlNode {
    const cursor = this.#cursor;
    const start = cursor.position;
    const name = this.#name();
    const target = this.#anchors.get(name)?.node ?? cursor.fail(`unknown anchor &${excerpt(name)}`, start);
    return { kind: 'alias', start, target };
  }

  #described(node: YamlNode, { anchor, start, tag }: Properties): YamlNode {
    const described = tag === undefined ? node : { ...node, tag };
    // If the anchor was redefined inside the node, the later definition wins.
    if (anchor !== undefined && !((this.#anchors.get(anchor)?.start ?? -1) > start))
      this.#anchors.set(anchor, { node: described, start });
    return described;
  }
}
