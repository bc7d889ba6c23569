import type { TextCursor } from './text-cursor.ts';

/** A node of the syntax tree, before scalars are resolved. */
export type YamlNode = TextNode | MapNode | ListNode | AliasNode;

interface Placed {
  /** The offset in the text. */
  readonly start: number;
  /** The explicit tag, e.g. `!!str`. */
  readonly tag?: string;
}

export interface TextNode extends Placed {
  readonly kind: 'text';
  readonly text: string;
  /** Unquoted, so it may resolve to a number, a boolean or null. */
  readonly isPlain: boolean;
}

export interface YamlPair {
  readonly key: YamlNode;
  readonly value: YamlNode;
}

export interface MapNode extends Placed {
  readonly kind: 'map';
  readonly pairs: readonly YamlPair[];
}

export interface ListNode extends Placed {
  readonly kind: 'list';
  readonly items: readonly YamlNode[];
}

export interface AliasNode extends Placed {
  readonly kind: 'alias';
  readonly target: YamlNode;
}

/** The size limits for a text. */
export interface YamlBounds {
  /** The nesting depth of maps and lists. */
  readonly depth: number;
  /** Documents, and members of their maps and lists; those that aliases repeat count each time. */
  readonly entries: number;
}

export function emptyNode(start: number): TextNode {
  return { kind: 'text', start, text: '', isPlain: true };
}

/** Enforces the limits while parsing, so that an oversized text is rejected early. */
export class YamlBudget {
  readonly #bounds: YamlBounds;
  #depth = 0;
  #entries = 0;

  constructor(bounds: YamlBounds) {
    this.#bounds = bounds;
  }

  /** Runs `read` one level deeper. */
  within<T>(cursor: TextCursor, read: () => T): T {
    if (++this.#depth > this.#bounds.depth) cursor.fail(`nested deeper than ${this.#bounds.depth} levels`);
    const value = read();
    this.#depth--;
    return value;
  }

  countEntry(cursor: TextCursor): void {
    if (++this.#entries > this.#bounds.entries) cursor.fail(`more than ${this.#bounds.entries} entries`);
  }
}
