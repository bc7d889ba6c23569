import type { ObjectList } from '@berth/api';
import { apiRequest } from './api-request.ts';

/** Page sizes that can be parsed without freezing the page. */
const pageLengths = { whole: 500, summary: 5_000 } as const;

/** Summaries (`?glance=true`) have only the fields needed to draw thousands of objects, in a tenth of the bytes. */
export type Detail = keyof typeof pageLengths;

/** A collection of the API, or the part of it that matches selectors. */
export interface Selection {
  readonly path: string;
  readonly detail?: Detail;
  readonly labelSelector?: string | undefined;
  readonly fieldSelector?: string | undefined;
}

export function selectorQuery({ fieldSelector, labelSelector }: Selection): Readonly<Record<string, string>> {
  return { ...(labelSelector ? { labelSelector } : {}), ...(fieldSelector ? { fieldSelector } : {}) };
}

/** Yields the pages of one consistent list. */
export async function* listPages<T>(
  selection: Selection,
  query: Readonly<Record<string, string>>,
  signal: AbortSignal,
): AsyncGenerator<ObjectList<T>, void> {
  const { detail = 'whole', path } = selection;
  let next: string | undefined;
  do {
    const parameters = new URLSearchParams({
      ...query,
      ...selectorQuery(selection),
      limit: String(pageLengths[detail]),
    });
    if (detail === 'summary') parameters.set('glance', 'true');
    if (next !== undefined) parameters.set('continue', next);
    const page = await apiRequest<ObjectList<T>>(`${path}?${parameters}`, { signal });
    yield page;
    next = page.metadata.continue;
  } while (next !== undefined && next !== '');
}
