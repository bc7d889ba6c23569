/**
 * Returns the tag of an image reference: `latest` if it has neither tag nor digest, undefined if it has only a digest.
 */
export function imageTag(image: string): string | undefined {
  const [name = '', digest] = image.split('@');
  const lastPart = name.slice(name.lastIndexOf('/') + 1);
  const colon = lastPart.indexOf(':');
  if (colon !== -1) return lastPart.slice(colon + 1);
  return digest === undefined ? 'latest' : undefined;
}

/** An optional registry, a repository in lower case, an optional tag and an optional digest. */
const imageReference =
  /^(?:[A-Za-z0-9[][-A-Za-z0-9.:\]]*\/)?[a-z0-9][-a-z0-9._/]*(?::\w[-\w.]{0,127})?(?:@[\w+.-]+:[0-9a-fA-F]+)?$/;

/** False for placeholders such as `$(IMAGE)`, and for the bare id of an image. */
export function isImageReference(image: string): boolean {
  return imageReference.test(image) && !/^[0-9a-f]{64}$/.test(image);
}
