import { NodeReader, unexpectedContent } from './node-reader.ts';
import { type PlainForm, PlainValues } from './plain-value.ts';
import { positionIn, positionsIn, TextCursor, type TextPosition, YamlError } from './text-cursor.ts';
import { type YamlBounds, YamlBudget, type YamlNode } from './yaml-node.ts';

/** One document of a YAML text. */
export interface YamlDocument {
  /** The document as a JSON value. */
  readonly value: unknown;
  /** The syntax tree, with tags, anchors and merge keys, for callers that interpret them differently. */
  readonly root: YamlNode;
  /** The paths and positions of duplicate keys. The last value wins. */
  readonly duplicates: readonly { readonly path: string; readonly key: string; readonly place: TextPosition }[];
  /**
   * The position of a field, given its validation path (`spec.containers[0].image`). For a field that is not in the
   * text, that of its nearest ancestor.
   */
  placeOf(fieldPath: string): TextPosition;
  /** Where a node of `root` begins. */
  placeOfNode(node: Pick<YamlNode, 'start'>): TextPosition;
}

/**
 * Parses YAML or JSON as kubectl does; all user input goes through it. Empty documents are skipped, and objects in
 * braces may follow each other without `---`. Throws a `YamlError` at the first error, or when `bounds` are exceeded.
 * With `plain: 'text'`, scalars such as `no` and `12` stay strings.
 */
export function readYaml(text: string, bounds: YamlBounds, plain: PlainForm = 'typed'): readonly YamlDocument[] {
  const cursor = new TextCursor(text);
  // One budget for the source, and one for the result of expanding aliases.
  const [written, meant] = [new YamlBudget(bounds), new YamlBudget(bounds)];
  const documents: YamlDocument[] = [];
  const placeAt = positionsIn(text);
  for (;;) {
    cursor.skip();
    while (cursor.column === 0 && cursor.text[cursor.position] === '%') {
      cursor.skipToLineEnd();
      cursor.skip();
    }
    if (cursor.position >= text.length) return documents;
    const isMarked = cursor.isAtDocumentEnd();
    const isBegin = cursor.isAtMarker('---');
    if (isMarked) cursor.position += 3;
    if (isMarked && !isBegin) continue;
    written.countEntry(cursor);
    const node = new NodeReader(cursor, written).read(isBegin);
    cursor.skip();
    const isObject = node.kind === 'map' && text[node.start] === '{';
    if (!cursor.isAtDocumentEnd() && !(isObject && text[cursor.position] === '{')) cursor.fail(unexpectedContent);
    const isNothing = node.kind === 'text' && node.isPlain && node.text === '' && node.tag === undefined;
    if (!isNothing) documents.push(documentOf(node, new PlainValues(cursor, meant, plain), placeAt));
  }
}

function documentOf(node: YamlNode, values: PlainValues, placeAt: (position: number) => TextPosition): YamlDocument {
  const value = values.valueOf(node);
  return {
    value,
    root: node,
    duplicates: values.duplicates.map(({ start, ...named }) => ({ ...named, place: placeAt(start) })),
    placeOf: (fieldPath) => placeAt(startOf(node, fieldPath)),
    placeOfNode: ({ start }) => placeAt(start),
  };
}

/** The offset of the field's key or list element, or of its nearest ancestor. */
function startOf(root: YamlNode, fieldPath: string): number {
  let { start } = root;
  let value = root;
  for (const [, name, bracketed] of fieldPath.matchAll(/([^.[\]]+)|\[([^\]]*)\]/g)) {
    const step = name ?? bracketed ?? '';
    while (value.kind === 'alias') value = value.target;
    if (value.kind === 'map') {
      const pair = value.pairs.findLast(({ key }) => key.kind === 'text' && key.text === step);
      if (pair === undefined) return start;
      start = pair.key.start;
      value = pair.value;
    } else if (value.kind === 'list') {
      const element = value.items[Number(step)];
      if (element === undefined) return start;
      start = element.start;
      value = element;
    } else return start;
  }
  return start;
}

/** Files from Windows may be UTF-16, indicated by a byte order mark. */
const encodings: readonly { readonly name: string; readonly mark: readonly number[] }[] = [
  { name: 'utf-16le', mark: [0xff, 0xfe] },
  { name: 'utf-16be', mark: [0xfe, 0xff] },
];

/**
 * Decodes bytes in the encoding of their byte order mark, by default UTF-8. Throws a `YamlError` if they are invalid.
 */
export function decodeYamlText(bytes: Uint8Array): string {
  const encoding = encodings.find(({ mark }) => mark.every((byte, index) => bytes[index] === byte))?.name ?? 'utf-8';
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch {
    const text = new TextDecoder(encoding).decode(bytes);
    const place = positionIn(text, Math.max(0, text.indexOf('\ufffd')));
    throw new YamlError('this is not UTF-8: save the file in that encoding', place);
  }
}
