const kubernetesMinor = '37';

/** The Kubernetes release whose API Berth serves. Servers and agents report it. */
export const kubernetesVersion: Readonly<Record<'major' | 'minor' | 'gitVersion', string>> = {
  major: '1',
  minor: kubernetesMinor,
  gitVersion: `v1.${kubernetesMinor}.0+berth`,
};

const versionForm = /^v([1-9][0-9]*)(?:(alpha|beta)([1-9][0-9]*))?$/;

/** For sorting versions of an API, the one that clients should prefer first: `v10, v2, v1, v11beta2, v3beta1, v12alpha1, foo1, foo10`. */
export function compareVersions(left: string, right: string): number {
  const one = rankOf(left);
  const other = rankOf(right);
  if (one === undefined || other === undefined) {
    if (one !== undefined) return -1;
    if (other !== undefined) return 1;
    return left === right ? 0 : left < right ? -1 : 1;
  }
  return other.stability - one.stability || other.major - one.major || other.minor - one.minor;
}

function rankOf(
  version: string,
): { readonly stability: number; readonly major: number; readonly minor: number } | undefined {
  const [, major, stage, minor] = versionForm.exec(version) ?? [];
  if (major === undefined) return undefined;
  return {
    stability: stage === undefined ? 2 : stage === 'beta' ? 1 : 0,
    major: Number(major),
    minor: Number(minor ?? 0),
  };
}
