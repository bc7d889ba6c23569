import { readFileSync } from 'node:fs';

/** One everyday change to the shop, or to its Compose stack. Objects are named `TYPE/NAME`. */
export interface Change {
  readonly name: string;
  /** Manifests that are applied with the application, before the change. */
  readonly before?: readonly string[];
  readonly apply?: readonly string[];
  readonly delete?: readonly string[];
  readonly scale?: readonly [object: string, replicas: number];
  /** The new Compose file. Such a change runs against the stack instead of the shop. */
  readonly stack?: string;
  /** The change affects placement, so it is also observed while the zone `dc-2` is off. */
  readonly losesZone?: true;
}

type Replacement = readonly [from: string, to: string];

export const dataFile = (name: string): string => readFileSync(new URL(name, import.meta.url), 'utf8');

/** The manifest `KIND/NAME` of the shop, after an edit of its text. */
export function edited(object: string, ...replacements: readonly Replacement[]): string {
  const [kind, name] = object.split('/');
  const manifests = dataFile('shop.yaml').split('---\n');
  const manifest = manifests.find((text) => text.includes(`kind: ${kind}\nmetadata:\n  name: ${name ?? ''}`));
  if (manifest === undefined) throw new Error(`shop.yaml has no ${object}`);
  return replaced(manifest, replacements);
}

export function editedStack(...replacements: readonly Replacement[]): string {
  return replaced(dataFile('wholesale.yaml'), replacements);
}

/** A replacement that adds a line before the one that starts with `next`, at the same indentation. */
export function lineBefore(next: string, line: string): Replacement {
  return [next, `${/^ */.exec(next)?.[0]}${line}\n${next}`];
}

function replaced(original: string, replacements: readonly Replacement[]): string {
  return replacements.reduce((text, [from, to]) => {
    if (!text.includes(from)) throw new Error(`"${from}" is not in:\n${text}`);
    return text.replaceAll(from, to);
  }, original);
}
