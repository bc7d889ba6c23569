// The inputs of a review.
import type { ApiObject, Container } from '@berth/api';
import { type FileFacts, type FileValue, templateOf, type Workload } from '@berth/compose';
import { variablesOf, withInlineValues } from '../cluster/container-variables.ts';
import { isWorkload } from '../records/release-content.ts';
import type { GitCommit, PresentInputs, ReleaseOrigin } from '../records/release-inputs.ts';
import type { Release, ReleaseSummary } from '../records/release-records.ts';
import type { Finding } from './findings.ts';

export interface RunningStack {
  /** With all claims of the namespace. A workload has the template of the revision that serves. */
  readonly objects: readonly ApiObject[];
  /** Oldest first. */
  readonly releases: readonly Release[];
}

export interface PlannedStack {
  /** All that the stack has afterwards, also those that stay as they are. */
  readonly objects: readonly ApiObject[];
  /** The `contentKey` of each object that is changed, created or deleted. */
  readonly written: ReadonlySet<string>;
  /** The workloads that keep their pod template, each with the reason why it starts again, if it does. */
  readonly kept: ReadonlyMap<string, string | undefined>;
  /** By workload, the name of its service in the Compose file. */
  readonly names?: ReadonlyMap<string | undefined, string>;
  readonly files?: FileFacts | undefined;
  /** The release that a rollback deploys. */
  readonly returnsTo?: ReleaseSummary | undefined;
  /** The objects are those of a backup. */
  readonly isRestore?: boolean;
  /** The rollback returns the data too. */
  readonly returnsData?: boolean | undefined;
}

/** The directory from which a user deploys. */
export interface CheckoutFacts {
  /** A hash of the machine's name and the path. All jobs of a pipeline have the same one. */
  readonly id: string;
  readonly user: string | undefined;
  readonly inputs: PresentInputs;
  /** The values from the shell, and from files that Git does not track. */
  readonly untracked: readonly FileValue[];
  readonly tracked: readonly FileValue[];
  /** Those of the services that are deployed. */
  readonly buildValues?: ReleaseOrigin['buildValues'];
  /** The command that chooses the inputs of the deployed release, if it is another one. */
  readonly earlierCommand?: string | undefined;
  readonly git?: GitFacts | undefined;
}

export interface GitFacts {
  readonly head: GitCommit;
  readonly isShallow: boolean;
  /** The deployed commit, if the clone has it. */
  readonly deployed?: GitCommit | undefined;
  /** `contained`: HEAD has the changes of the deployed commit. `behind`: HEAD is one of its ancestors. */
  readonly relation?: 'contained' | 'behind' | undefined;
}

/** What the caller has gathered with I/O. */
export interface ReviewFacts {
  readonly stack: string;
  readonly namespace: string;
  readonly checkout?: CheckoutFacts | undefined;
  /** Those that need no comparison, such as the server's refusals. */
  readonly findings?: readonly Finding[] | undefined;
}

export type Check = (running: RunningStack, planned: PlannedStack, facts: ReviewFacts) => readonly Finding[];

export type ServiceContainer = Container & { readonly workload: Workload };

/** One for each service of the Compose file, with the values from the Secrets among `objects` in `env` and commands. */
export function containersIn(objects: readonly ApiObject[]): readonly ServiceContainer[] {
  return objects
    .filter(isWorkload)
    .flatMap((workload) =>
      (templateOf(workload).spec?.containers ?? []).map((each) => ({ ...withInlineValues(each, objects), workload })),
    );
}

/** Unlike `env`, it says which values are in a Secret. */
export function variablesIn(
  { name, workload }: ServiceContainer,
  objects: readonly ApiObject[],
): ReturnType<typeof variablesOf> {
  const written = templateOf(workload).spec?.containers.find((each) => each.name === name);
  return variablesOf(written ?? { name }, objects);
}

export const distinct = <T>(items: readonly T[]): readonly T[] => [...new Set(items)];
