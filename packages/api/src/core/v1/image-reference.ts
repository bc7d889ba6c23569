// The only code that splits and joins image references: `[REGISTRY/]REPOSITORY[:TAG][@DIGEST]`.

/** The parts of a reference as they were written, without defaults. */
export interface ImageReference {
  /** A host name, an IPv4 address or an IPv6 address in brackets, with an optional port. */
  readonly registry?: string | undefined;
  /** The path within the registry. */
  readonly repository: string;
  readonly tag?: string | undefined;
  /** With its algorithm, such as `sha256:…`. It takes precedence over the tag. */
  readonly digest?: string | undefined;
}

/** Splits any text by Docker's rules, and `formatImage` gives that text again. `isImageReference` checks the parts. */
export function parseImage(image: string): ImageReference {
  const [named, digest] = cut(image, image.indexOf('@'));
  const colon = named.lastIndexOf(':');
  const [name, tag] = cut(named, colon > named.lastIndexOf('/') ? colon : -1);
  const [first, path] = cut(name, name.indexOf('/'));
  return path !== undefined && /[.:A-Z]|^localhost$/.test(first)
    ? { registry: first, repository: path, tag, digest }
    : { registry: undefined, repository: name, tag, digest };
}

function cut(text: string, at: number): readonly [before: string, after: string | undefined] {
  return at === -1 ? [text, undefined] : [text.slice(0, at), text.slice(at + 1)];
}

export function formatImage({ digest, registry, repository, tag }: ImageReference): string {
  const name = registry === undefined ? repository : `${registry}/${repository}`;
  return `${name}${tag === undefined ? '' : `:${tag}`}${digest === undefined ? '' : `@${digest}`}`;
}

/** An optional registry, a repository in lower case, an optional tag and an optional digest. */
const imageReference =
  /^(?:(?:[A-Za-z0-9][-A-Za-z0-9.]*|\[[0-9A-Fa-f:]+\])(?::\d+)?\/)?[a-z0-9][-a-z0-9._/]*(?::\w[-\w.]{0,127})?(?:@[\w+.-]+:[0-9a-fA-F]+)?$/;

/** False for placeholders such as `$(IMAGE)`, and for the bare id of an image. */
export function isImageReference(image: string): boolean {
  return imageReference.test(image) && !/^[0-9a-f]{64}$/.test(image);
}

/**
 * Returns the tag of an image reference: `latest` if it has neither tag nor digest, undefined if it has only a digest.
 */
export function imageTag(image: string): string | undefined {
  const { digest, tag } = parseImage(image);
  return tag ?? (digest === undefined ? 'latest' : undefined);
}

export function hasDigest(image: string): boolean {
  return parseImage(image).digest !== undefined;
}

export function isImageId(image: string): boolean {
  return /^(?:sha256:)?[0-9a-f]{64}$/.test(image);
}

/** Whether the name always means the same image, because it has a digest or is an image ID. */
export function isPinnedImage(image: string): boolean {
  return hasDigest(image) || isImageId(image);
}

/** The name with its registry, and without its tag and digest. */
export function repositoryOf(image: string): string {
  return formatImage({ ...parseImage(image), tag: undefined, digest: undefined });
}

/** The last part of the repository: `shop` for `registry.example.com/team/shop:2`. */
export function imageBaseName(image: string): string {
  return parseImage(image).repository.split('/').at(-1) ?? '';
}

/** Adds `latest` to a name that has neither tag nor digest. */
export function withDefaultTag(image: string): string {
  return formatImage({ ...parseImage(image), tag: imageTag(image) });
}

/** Keeps the tag, and replaces or removes the digest. */
export function withDigest(image: string, digest: string | undefined): string {
  return formatImage({ ...parseImage(image), digest });
}

/** For display: the reference with the first 12 digits of its digest. */
export function abbreviatedImage(image: string): string {
  return withDigest(image, parseImage(image).digest?.replace(/(?<=:.{12}).*/, ''));
}

/** As Docker lists an image: without Docker Hub and its `library/`, and with either a digest or a tag. */
export function shortImageName(image: string): string {
  const { digest, registry, repository, tag = 'latest' } = parseImage(image);
  const isOfHub = registry === undefined || registry === 'docker.io' || registry === 'index.docker.io';
  const name = isOfHub ? { repository: repository.replace(/^library\/(?=[^/]+$)/, '') } : { registry, repository };
  return formatImage(digest === undefined ? { ...name, tag } : { ...name, digest });
}

/** Whether Docker takes two names for the same, as it does `app` and `docker.io/library/app:latest`. */
export function isSameImage(one: string, other: string): boolean {
  return shortImageName(one) === shortImageName(other);
}

export function isSameRepository(one: string, other: string): boolean {
  return isSameImage(repositoryOf(one), repositoryOf(other));
}
