// The forms of an image reference. The tests of every user of `parseImage` run through this table.

export const digest: string = `sha256:${'1234abcd'.repeat(8)}`;
export const otherDigest: string = `sha256:${'5678cdef'.repeat(8)}`;

export interface ImageForm {
  readonly image: string;
  readonly registry: string | undefined;
  readonly repository: string;
  readonly tag: string | undefined;
  readonly digest: string | undefined;
  /** The registry and the repository. */
  readonly name: string;
  /** The name with the tag, if it has one. */
  readonly unpinned: string;
}

/** Without a tag, with a tag, with a digest, and with both. */
export function formsIn(registry: string | undefined, repository: string, pinned: string = digest): ImageForm[] {
  const name = registry === undefined ? repository : `${registry}/${repository}`;
  return [undefined, pinned].flatMap((own) =>
    [undefined, '1.2'].map((tag) => {
      const unpinned = tag === undefined ? name : `${name}:${tag}`;
      const image = own === undefined ? unpinned : `${unpinned}@${own}`;
      return { image, registry, repository, tag, digest: own, name, unpinned };
    }),
  );
}

export const imageForms: readonly ImageForm[] = [
  ...formsIn(undefined, 'web'),
  ...formsIn('registry.example:5000', 'team/web'),
  ...formsIn('[2001:db8::1]:5000', 'web'),
];
