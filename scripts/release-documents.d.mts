export function checksums(directory: string, names: readonly string[]): string;
export function billOfMaterials(
  release: { readonly date: Date; readonly license: string; readonly version: string },
  thirdParty: readonly Readonly<Record<'name' | 'version' | 'license' | 'source' | 'part', string>>[],
): object;
