import type { Kind } from './kind.ts';

/** The forms of patches that a kind takes. kubectl reads them in OpenAPI, and sends a strategic one wherever it is named. */
export function patchMediaTypes({ isCustom }: Pick<Kind, 'isCustom'>): readonly string[] {
  return [
    'application/json-patch+json',
    'application/merge-patch+json',
    ...(isCustom === true ? [] : ['application/strategic-merge-patch+json']),
    'application/apply-patch+yaml',
  ];
}
