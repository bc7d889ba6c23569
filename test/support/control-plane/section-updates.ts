import type { SectionContent } from '@berth/api';

/** How a section differs from its last version in a session. */
export interface SectionUpdate {
  readonly name: string;
  readonly version: number;
  /** It is the first version. */
  readonly complete: boolean;
  readonly entries: readonly { readonly key: string; readonly json: string }[];
  readonly removedKeys: readonly string[];
  readonly content: SectionContent;
}

export function sectionUpdate(
  name: string,
  before: SectionContent | undefined,
  content: SectionContent,
): SectionUpdate {
  const entries = [...content.entries]
    .filter(([key, value]) => value !== before?.entries.get(key))
    .map(([key, value]) => ({ key, json: JSON.stringify(value) }))
    .sort((left, right) => (left.key < right.key ? -1 : 1));
  const removedKeys = [...(before?.entries.keys() ?? [])].filter((key) => !content.entries.has(key));
  return { name, version: content.version, complete: before === undefined, entries, removedKeys, content };
}
