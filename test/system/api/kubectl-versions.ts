import { type Kubectl, kubectlPrograms } from '../support/kubectl.ts';

/** One version of kubectl with a namespace of its own. */
export interface Version {
  readonly version: string;
  /** For example `v1-33`; used in object names. */
  readonly slug: string;
  readonly kubectl: Kubectl;
}

export function kubectlVersions(kubectl: Kubectl): readonly Version[] {
  return kubectlPrograms().map((program) => {
    const slug = `v${program.version.replace('.', '-')}`;
    return { version: program.version, slug, kubectl: kubectl.with({ program }, '--namespace', slug) };
  });
}

/** Runs one step with all versions concurrently, and reports which of them failed and why. */
export function withEach(versions: readonly Version[], step: (version: Version) => Promise<void>): () => Promise<void> {
  return async () => {
    const outcomes = await Promise.allSettled(versions.map((version) => step(version)));
    const failures = outcomes.flatMap((outcome, index) =>
      outcome.status === 'rejected' ? [`kubectl ${versions[index]?.version}: ${String(outcome.reason)}`] : [],
    );
    if (failures.length > 0) throw new Error(failures.join('\n'));
  };
}

/** Runs one step with each version in sequence, for steps that would interfere with each other. */
export function withEachSequentially(
  versions: readonly Version[],
  step: (version: Version) => Promise<void>,
): () => Promise<void> {
  return async () => {
    for (const version of versions) await withEach([version], step)();
  };
}
