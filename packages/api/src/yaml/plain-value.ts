import { joinPath } from '../errors/fault-list.ts';
import { base64Decode, base64Fault } from '../schema/base64.ts';
import { isInteger, isNumeric } from '../schema/int64.ts';
import { excerpt, type TextCursor } from './text-cursor.ts';
import { type Meaning, plainMeaning } from './text-meaning.ts';
import type { MapNode, TextNode, YamlBudget, YamlNode } from './yaml-node.ts';

/** A key that stands twice in one map; the last one counts. */
export interface DuplicateKey {
  /** `spec.containers[0].image` */
  readonly path: string;
  /** The last step of the path. */
  readonly key: string;
  /** Characters from the beginning of the text to the later one. */
  readonly start: number;
}

/** Reports are cut off here; more help nobody. */
const duplicatesMax = 100;

type Values = Record<string, unknown>;

/** What a word without quotes is: what it looks like (a number, a truth value, nothing), or a text unless it is nothing. */
export type PlainForm = 'typed' | 'text';

/** Turns the nodes of one document into what JSON can say; aliases are written out. */
export class PlainValues {
  readonly #cursor: TextCursor;
  readonly #budget: YamlBudget;
  readonly #plain: PlainForm;
  readonly #path: (string | number)[] = [];
  /** Repeated text was reported where it stands. */
  #aliases = 0;
  readonly duplicates: DuplicateKey[] = [];

  /** `cursor` is that of the text, for places of mistakes. */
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

  /** What is merged replaces what stands before it, and the first of several maps comes before the others. */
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
    if (node.kind !== 'text') return this.#cursor.fail('a key must be a text', key.start);
    const value = this.#meaning(node);
    if (value === null) return this.#cursor.fail('a key must be a text, got nothing', key.start);
    if (typeof value !== 'number' || Number.isFinite(value)) return String(value);
    return node.text;
  }

  #textValue(node: TextNode): Meaning {
    const value = this.#meaning(node);
    if (typeof value === 'number' && !Number.isFinite(value))
      this.#cursor.fail(`no field takes ${excerpt(node.text)}: put it in quotes if it is a text`, node.start);
    return value;
  }

  #meaning({ isPlain, start, tag, text }: TextNode): Meaning {
    const type = tag?.replace(/^!<tag:yaml\.org,2002:(.*)>$/, '!!$1');
    if (type === '!!binary') return this.#binaryText(text, start);
    if (type === undefined ? !isPlain : !typesOfTags.has(type)) return text;
    const meaning = plainMeaning(text);
    if (type === undefined && this.#plain === 'text') return meaning === null ? null : text;
    const isOfType = type === undefined || typesOfTags.get(type)?.(meaning) === true;
    return isOfType ? meaning : this.#cursor.fail(`${JSON.stringify(excerpt(text))} is no ${type}`, start);
  }

  /** JSON has no bytes: they are the text that they spell. */
  #binaryText(text: string, start: number): string {
    const plain = text.replaceAll(/\s/g, '');
    const fault = base64Fault(plain);
    if (fault !== undefined) return this.#cursor.fail(`!!binary: ${fault}`, start);
    return new TextDecoder().decode(base64Decode(plain));
  }
}

const typesOfTags: ReadonlyMap<string, (value: Meaning) => boolean> = new Map<string, (value: Meaning) => boolean>([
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

/** Also for `__proto__`, which is a key like any other in a text. */
function set(values: Values, name: string, value: unknown): void {
  if (name !== '__proto__') values[name] = value;
  else Object.defineProperty(values, name, { value, configurable: true, enumerable: true, writable: true });
}
