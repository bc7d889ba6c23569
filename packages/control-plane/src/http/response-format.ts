import { parseAccept } from './media-type.ts';

export type MetaVersion = 'v1' | 'v1beta1';

/** The format of an object, a list or a watch in a response. */
export type ResponseFormat =
  | { readonly kind: 'object'; readonly encoding: Encoding }
  | { readonly kind: 'table'; readonly encoding: Encoding; readonly version: MetaVersion }
  | { readonly kind: 'metadata'; readonly encoding: Encoding; readonly version: MetaVersion };

export type Encoding = 'json' | 'yaml';

export const contentTypes: Readonly<Record<Encoding, string>> = {
  json: 'application/json',
  yaml: 'application/yaml',
};

/** The supported media types, which a 406 response lists. */
export const responseMediaTypes: readonly string[] = Object.values(contentTypes);

const encodingByType: Readonly<Record<string, Encoding>> = {
  'application/json': 'json',
  'application/yaml': 'yaml',
  'application/*': 'json',
  '*/*': 'json',
};

const kindByTransformation: Readonly<Record<string, 'table' | 'metadata'>> = {
  Table: 'table',
  PartialObjectMetadata: 'metadata',
  PartialObjectMetadataList: 'metadata',
};

/**
 * Selects the first supported format in the Accept header. Undefined results in 406. Pass `transformed: false` for
 * responses that have no Table or metadata form.
 */
export function negotiateFormat(
  accept: string | undefined,
  served = { transformed: true },
): ResponseFormat | undefined {
  for (const { type, parameters } of parseAccept(accept)) {
    const encoding = encodingByType[type];
    if (encoding === undefined) continue;
    const transformation = parameters['as'];
    if (transformation === undefined) return { kind: 'object', encoding };
    if (!served.transformed) continue;
    const kind = kindByTransformation[transformation];
    const version = parameters['v'];
    if (kind === undefined || parameters['g'] !== 'meta.k8s.io') continue;
    if (version === 'v1' || version === 'v1beta1') return { kind, encoding, version };
  }
  return undefined;
}
