import * as fc from 'fast-check';

/** How the shop is deployed. It stays the same during a sequence. */
export interface Setup {
  readonly tool: 'applySet' | 'stack' | 'gitOps';
  readonly kind: 'Deployment' | 'StatefulSet' | 'DaemonSet';
  /** All except `plain` roll back automatically. */
  readonly strategy: 'rolling' | 'recreate' | 'plain' | 'blueGreen' | 'manualCanary' | 'timedCanary';
  /** `generated`: the names contain the version of the content. `followed`: with `berth.dev/follow-config`. */
  readonly config: 'generated' | 'followed';
  readonly historyLimit: number;
  readonly replicas: number;
  readonly sleeps: boolean;
  readonly hasBudget: boolean;
  /** A second service, without which the site responds with errors. */
  readonly hasBackend: boolean;
  /** Each release has a Job, for which the site's pods wait. */
  readonly hasMigration?: boolean;
}

/** `portName` and `portNumber` also change the `targetPort` of a manifest. `path` and `prefix` change the routes of a stack. */
const releaseParts = ['port', 'backend', 'config', 'portName', 'portNumber', 'path', 'prefix'] as const;

/**
 * Ways in which a release gets no available replica without crashing: admission refuses its pods, no node has their
 * memory, the program exits with code 0, or it never passes its probe.
 */
export const faults = ['refused', 'unschedulable', 'exits', 'unready'] as const;

export const mistakes = ['targetPort', 'portName', 'configKey', 'host'] as const;

/** After a step with `isHurried`, the next one begins while the rollout is still starting. */
export type Step =
  | {
      readonly do: 'release';
      readonly crashes?: boolean;
      readonly fault?: (typeof faults)[number];
      /** The program passes its probes, but answers no request at first. Only with a timed canary or a rolling update. */
      readonly hangs?: boolean;
      readonly failsMigration?: boolean;
      readonly with?: (typeof releaseParts)[number];
      readonly isHurried?: boolean;
      /** `berth stack deploy shop web`. */
      readonly isPartial?: boolean;
    }
  | { readonly do: 'configure'; readonly crashes?: boolean }
  | { readonly do: 'scale'; readonly replicas: number }
  | { readonly do: 'deletePod' | 'evict' | 'drain'; readonly index: number }
  | { readonly do: 'restore'; readonly what: 'workload' | 'namespace' }
  | { readonly do: 'removeField'; readonly field: (typeof mistakes)[number] }
  | { readonly do: keyof typeof plainWeights | 'rollBack' | 'run' }
  | { readonly do: 'stopStack'; readonly until: 'start' | 'rollBack' };

export interface Sequence {
  readonly setup: Setup;
  readonly steps: readonly Step[];
}

const plainWeights = {
  wait: 1,
  promote: 3,
  abort: 4,
  undo: 3,
  failedUndo: 2,
  revert: 1,
  retry: 2,
  rotateSecret: 3,
  sleep: 4,
  wake: 1,
  stopAndStart: 1,
  apply: 2,
  replace: 2,
  pruneDatabase: 1,
  startCluster: 2,
};

export function hasSteps({ strategy }: Setup): boolean {
  return strategy === 'blueGreen' || strategy === 'manualCanary' || strategy === 'timedCanary';
}

/** Replaces the choices that a tool or a kind does not have. */
function supported(setup: Setup): Setup {
  const { kind, tool } = setup;
  const own: Setup =
    tool === 'stack'
      ? { ...setup, kind: kind === 'StatefulSet' ? 'Deployment' : kind, config: 'generated', historyLimit: 10 }
      : setup;
  if (own.kind !== 'Deployment')
    return {
      ...own,
      strategy: 'rolling',
      replicas: 2,
      sleeps: false,
      hasBudget: own.hasBudget && kind !== 'DaemonSet',
    };
  // Only a canary or an automatic rollback promises to survive another tool's pruning.
  return tool === 'gitOps' && own.strategy === 'plain' ? { ...own, config: 'followed' } : own;
}

function isPossible(setup: Setup, step: Step): boolean {
  const { kind, sleeps, strategy, tool } = setup;
  const conditions: Partial<Record<Step['do'], boolean>> = {
    ...{ promote: hasSteps(setup), abort: kind === 'Deployment' && strategy !== 'plain' },
    failedUndo: strategy !== 'plain',
    ...{ sleep: sleeps, wake: sleeps, scale: kind !== 'DaemonSet' && !sleeps },
    ...{ stopAndStart: kind !== 'DaemonSet' && !sleeps, wait: strategy === 'timedCanary' },
    ...{ retry: tool === 'gitOps', replace: tool !== 'stack', pruneDatabase: tool === 'applySet' },
  };
  // `berth stack deploy` changes nothing if admission would refuse a pod.
  if (step.do === 'release' && step.fault === 'refused') return tool !== 'stack';
  return conditions[step.do] ?? true;
}

const sometimes = fc.constantFrom(false, false, true);
const setups: fc.Arbitrary<Setup> = fc
  .record({
    tool: fc.constantFrom('applySet', 'stack', 'gitOps'),
    kind: fc.constantFrom(...Array.from({ length: 8 }, () => 'Deployment' as const), 'StatefulSet', 'DaemonSet'),
    strategy: fc.constantFrom('rolling', 'recreate', 'plain', 'blueGreen', 'blueGreen', 'manualCanary', 'timedCanary'),
    config: fc.constantFrom('generated', 'followed'),
    historyLimit: fc.constantFrom(10, 1, 0),
    replicas: fc.constantFrom(1, 1, 2),
    sleeps: sometimes,
    hasBudget: fc.boolean(),
    hasBackend: sometimes,
  })
  .map(supported);

const outcomes = [...Array.from({ length: 9 }, () => undefined), 'crashes', 'crashes', 'crashes', ...faults] as const;
const releases: fc.Arbitrary<Step> = fc
  .tuple(fc.constantFrom(...outcomes), fc.constantFrom(undefined, ...releaseParts), fc.integer({ min: 0, max: 5 }))
  .map(([outcome, part, pace]) => ({
    do: 'release',
    ...(outcome === 'crashes' ? { crashes: true } : outcome && { fault: outcome }),
    ...(part && { with: part }),
    ...(pace === 4 && (outcome === undefined || outcome === 'crashes') && { hangs: true }),
    ...(pace === 5 && { isHurried: true }),
  }));
const configurations: fc.Arbitrary<Step> = fc.record({ do: fc.constant('configure'), crashes: fc.boolean() });
const weighted = (weight: number, arbitrary: fc.Arbitrary<Step>) => ({ weight, arbitrary });
const steps = fc.oneof(
  ...Object.entries(plainWeights).map(([name, weight]) => weighted(weight, fc.constant({ do: name } as Step))),
  weighted(4, releases),
  weighted(2, configurations),
  weighted(1, fc.record({ do: fc.constant('scale'), replicas: fc.integer({ min: 1, max: 3 }) })),
  weighted(5, fc.record({ do: fc.constantFrom('deletePod', 'evict', 'drain'), index: fc.nat(2) })),
  weighted(2, fc.record({ do: fc.constant('restore'), what: fc.constantFrom('workload', 'namespace') })),
);
const rarely = (oneIn: number, arbitrary: fc.Arbitrary<Step>): fc.Arbitrary<readonly Step[]> =>
  fc.tuple(fc.integer({ min: 1, max: oneIn }), arbitrary).map(([choice, step]) => (choice === oneIn ? [step] : []));

/** For one sequence in four: whether a release at each position has a migration that fails. */
const migrations = fc
  .tuple(fc.nat(3), fc.array(fc.boolean(), { minLength: 11, maxLength: 11 }))
  .map(([choice, failures]) => (choice === 3 ? failures : undefined));

function withMigrations(setup: Setup, plain: readonly Step[], failures: readonly boolean[] | undefined): Sequence {
  if (failures === undefined) return { setup, steps: plain };
  const failing = (step: Step, index: number): Step =>
    step.do === 'release' && failures[index] ? { ...step, failsMigration: true } : step;
  return { setup: { ...setup, hasMigration: true }, steps: plain.map(failing) };
}

const stackSteps = fc.oneof(
  weighted(3, fc.constant({ do: 'rollBack' })),
  weighted(1, fc.constant({ do: 'run' })),
  weighted(2, fc.record({ do: fc.constant('stopStack'), until: fc.constantFrom('start', 'start', 'rollBack') })),
  weighted(
    2,
    releases.map((step) => ({ ...step, isPartial: true })),
  ),
);
/** For each position, the step that follows it if the tool is `berth stack`. */
const insertions = fc.array(rarely(2, stackSteps), { minLength: 11, maxLength: 11 });

/** A sequence begins with a change, because the faults of interest need two revisions. */
export const sequences: fc.Arbitrary<Sequence> = fc
  .tuple(
    setups,
    fc.oneof(weighted(4, releases), weighted(1, configurations)),
    rarely(3, fc.constant({ do: 'abort' })),
    fc.array(steps, { maxLength: 9, size: 'max' }),
    rarely(20, fc.record({ do: fc.constant('removeField'), field: fc.constantFrom(...mistakes) })),
    migrations,
    insertions,
  )
  .map(([setup, first, second, rest, last, failures, inserted]) =>
    withMigrations(
      setup,
      [first, ...second, ...rest]
        .flatMap((step, index) => [step, ...((setup.tool === 'stack' && inserted[index]) || [])])
        .concat(last)
        .filter((step) => isPossible(setup, step)),
      failures,
    ),
  );
