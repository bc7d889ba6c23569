import { joinPath } from '../errors/field-error-list.ts';
import { base64Decode, base64Error } from '../schema/base64.ts';
import { isInteger, isNumeric } from '../schema/int64.ts';
import { resolveScalar, type ScalarValue } from './scalar-resolution.ts';
import { excerpt, type TextCursor } from './text-cursor.ts';
import type { MapNode, TextNode, YamlBudget, YamlNode } from './yaml-node.ts';

/** A duplicate key in a map. The last value wins. */
export interface DuplicateKey {
  /** `spec.containers[0].image` */
  readonly path: string;
  /** The last step of the path. */
  readonly key: string;
  /** The offset of the later key. */
  readonly start: number;
}

/** The maximum number of duplicates that are reported. */
const duplicatesMax = 100;

type Values = Record<string, unknown>;

/**
 * How unquoted scalars are resolved: `typed` as numbers, booleans or null where they look like one; `text` as strings,
 * except null.
 */
export type PlainForm = 'typed' | 'text';

/** Converts the nodes of one document to JSON values, expanding aliases. */
export class PlainValues {
  readonly #cursor: TextCursor;
  readonly #budget: YamlBudget;
  readonly #plain: PlainForm;
  readonly #path: (string | number)[] = [];
  /** The alias depth. Duplicates inside aliases were already reported at the anchor. */
  #aliases = 0;
  readonly duplicates: DuplicateKey[] = [];

  /** `cursor` is used only for error positions. */
  constructor(cursor: TextCursor, budget: YamlBudget, plain: PlainForm) {
    this.#cursor = cursor;
    this.#budget = budget;
    this.#plain = plain;
  }

  valueOf(node: YamlNode): unknown {
    switch (node.kind) {
      case 'text':
        return this.#textValue(node);
      case 'alias': {
        this.#aliases++;
        const value = this.valueOf(node.target);
        this.#aliases--;
        return value;
      }
      case 'list':
        return this.#budget.within(this.#cursor, () =>
          node.items.map((item, index) => this.#within(index, () => this.valueOf(item))),
        );
      case 'map':
        return this.#budget.within(this.#cursor, () => this.#mapValue(node));
    }
  }

  #within<T>(step: string | number, read: () => T): T {
    this.#budget.countEntry(this.#cursor);
    this.#path.push(step);
    const value = read();
    this.#path.pop();
    return value;
  }

  #mapValue({ pairs }: MapNode): Values {
    const values: Values = {};
    const own = new Set<string>();
    for (const { key, value } of pairs) {
      if (isMergeKey(key)) {
        this.#merge(values, value);
        continue;
      }
      const name = this.#keyText(key);
      this.#within(name, () => {
        if (own.has(name)) this.#reportDuplicate(key.start);
        own.add(name);
        set(values, name, this.valueOf(value));
      });
    }
    return values;
  }

  #reportDuplicate(start: number): void {
    if (this.#aliases === 0 && this.duplicates.length < duplicatesMax)
      this.duplicates.push({ path: joinPath(this.#path), key: String(this.#path.at(-1)), start });
  }

  /** Merged keys override earlier ones. Among several merged maps, the first takes precedence. */
  #merge(values: Values, node: YamlNode): void {
    const target = resolved(node);
    const maps = target.kind === 'list' ? target.items.toReversed().map(resolved) : [target];
    for (const map of maps) {
      if (map.kind !== 'map') this.#cursor.fail('<< takes a map, or a list of maps', node.start);
      this.#aliases++;
      const merged = this.#budget.within(this.#cursor, () => this.#mapValue(map));
      this.#aliases--;
      for (const [name, value] of Object.entries(merged)) set(values, name, value);
    }
  }

  #keyText(key: YamlNode): string {
    const node = resolved(key);
    if (node.kind !== 'text') return this.#cursor.fail('a key must be a string', key.start);
    const value = this.#resolvedValue(node);
    if (value === null) return this.#cursor.fail('a key must be a string, got null', key.start);
    if (typeof value !== 'number' || Number.isFinite(value)) return String(value);
    return node.text;
  }

  #textValue(node: TextNode): ScalarValue {
    const value = this.#resolvedValue(node);
    if (typeof value === 'number' && !Number.isFinite(value))
      this.#cursor.fail(`${excerpt(node.text)} is not a finite number: put it in quotes if it is a string`, node.start);
    return value;
  }

  #resolvedValue({ isPlain, start, tag, text }: TextNode): ScalarValue {
    const type = tag?.replace(/^!<tag:yaml\.org,2002:(.*)>$/, '!!$1');
    if (type === '!!binary') return this.#binaryText(text, start);
    if (type === undefined ? !isPlain : !typesOfTags.has(type)) return text;
    const resolvedValue = resolveScalar(text);
    if (type === undefined && this.#plain === 'text') return resolvedValue === null ? null : text;
    const isOfType = type === undefined || typesOfTags.get(type)?.(resolvedValue) === true;
    return isOfType
      ? resolvedValue
      : this.#cursor.fail(`${JSON.stringify(excerpt(text))} is not a valid ${type}`, start);
  }

  /** JSON has no binary type, so the bytes are decoded as a string. */
  #binaryText(text: string, start: number): string {
    const plain = text.replaceAll(/\s/g, '');
    const error = base64Error(plain);
    if (error !== undefined) return this.#cursor.fail(`!!binary: ${error}`, start);
    return new TextDecoder().decode(base64Decode(plain));
  }
}

const typesOfTags: ReadonlyMap<string, (value: ScalarValue) => boolean> = new Map<
  string,
  (value: ScalarValue) => boolean
>([
  ['!!null', (value) => value === null],
  ['!!bool', (value) => typeof value === 'boolean'],
  ['!!int', isInteger],
  ['!!float', isNumeric],
]);

function resolved(node: YamlNode): YamlNode {
  let target = node;
  while (target.kind === 'alias') target = target.target;
  return target;
}

function isMergeKey(key: YamlNode): boolean {
  return key.kind === 'text' && key.isPlain && key.text === '<<' && (key.tag === undefined || key.tag === '!!merge');
}

/** Also handles `__proto__`, which is an ordinary key in YAML. */
function set(values: Values, name: string, value: unknown): void {
  if (name !== '__proto__') values[name] = value;
  else Object.defineProperty(values, name, { value, configurable: true, enumerable: true, writable: true });
}
