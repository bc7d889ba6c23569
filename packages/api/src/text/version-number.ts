/** Compares the leading numbers of two versions, such as `20.10.24+dfsg1` and `20.10`. A missing number counts as 0. */
export function compareVersionNumbers(left: string, right: string): number {
  const [one, other] = [versionNumbers(left), versionNumbers(right)];
  return [0, 1, 2].map((at) => (one[at] ?? 0) - (other[at] ?? 0)).find((difference) => difference !== 0) ?? 0;
}

export function isVersionAtLeast(version: string, least: string): boolean {
  return compareVersionNumbers(version, least) >= 0;
}

/** Major, minor and patch, as far as the version has them. */
export function versionNumbers(version: string): readonly number[] {
  return /^\d+(?:\.\d+){0,2}/.exec(version)?.[0].split('.').map(Number) ?? [];
}
