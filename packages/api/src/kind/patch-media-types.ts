import type { Kind } from './kind.ts';

/**
 * The patch types that a kind accepts. kubectl reads them from OpenAPI, and uses a strategic merge patch if it is
 * listed.
 */
export function patchMediaTypes({ isCustom }: Pick<Kind, 'isCustom'>): readonly string[] {
  return [
    'application/json-patch+json',
    'application/merge-patch+json',
    ...(isCustom === true ? [] : ['application/strategic-merge-patch+json']),
    'application/apply-patch+yaml',
  ];
}
