import type { Container, Pod, Stored } from '@berth/api';
import { parseTime } from '@berth/api/basics';
import { type Assumption, controllerOf, counted, durationText } from '@berth/scenario';
import type { ForkState } from '../state/fork-state.ts';

/** How long the stages of a pod take. */
export interface PodTimes {
  /** On a node that lacks the image. */
  readonly pullMs: number;
  readonly startMs: number;
  /** All init containers together. */
  readonly initMs: number;
  /** From the start of the containers. Infinity if the pod never becomes ready. */
  readonly readyMs: number;
  /** For the pod of a Job. */
  readonly runMs: number;
  readonly stopMs: number;
}

const defaults = { pullMs: 5_000, startMs: 500, initMs: 1_000, runMs: 10_000, stopMs: 300 };
/** A later change of the Ready condition is not the pod's first. */
const readyMsMax = 600_000;
const failingReasons: ReadonlySet<string | undefined> = new Set([
  'CrashLoopBackOff',
  'ErrImagePull',
  'ImagePullBackOff',
  'ErrImageNeverPull',
]);

type Stage = Exclude<keyof PodTimes, 'pullMs'> | 'coldStartMs';
type Sample = { readonly [Name in Stage]?: number | undefined } & {
  readonly images: string;
  readonly isFailing: boolean;
};

const imagesOf = ({ spec }: Pod): string => spec.containers.map(({ image }) => image).join(', ');

/** Pods of one Deployment, or of one CronJob, share this key across revisions. */
export function workloadKeyOf(pod: Pod): string {
  const { labels, name, namespace } = pod.metadata;
  const owner = controllerOf(pod);
  const hash = labels?.['pod-template-hash'];
  const ownerName = owner?.kind === 'Job' ? owner.name.replace(/-\d+$/, '') : owner?.name.replace(`-${hash}`, '');
  return `${namespace}/${ownerName ?? name}`;
}

/** From the most specific group of similar pods to the least. */
function groupKeysOf(pod: Pod): readonly [string, string, string] {
  const { labels = {}, uid } = pod.metadata;
  const template = `${controllerOf(pod)?.uid ?? uid} ${labels['controller-revision-hash'] ?? ''}`;
  return [`template ${template}`, `workload ${workloadKeyOf(pod)}`, `image ${imagesOf(pod)}`];
}

/** Estimates the times of new pods from the existing and recently deleted pods of the cluster. */
export class LearnedTimes {
  /** One sentence for each workload and image whose times were used. */
  readonly assumed: Set<string> = new Set();
  readonly #state: ForkState;
  readonly #assume: readonly Assumption[];
  readonly #known = new Map<string, { readonly times: PodTimes; readonly basis: string }>();
  #samples: ReadonlyMap<string, readonly Sample[]> | undefined;

  constructor(state: ForkState, assume: readonly Assumption[]) {
    this.#state = state;
    this.#assume = assume;
  }

  /** The times of a pod that starts in the fork. They are listed as an assumption. */
  ofNewPod(pod: Stored<Pod>): PodTimes {
    const { basis, times } = this.#entry(pod);
    const { initMs, readyMs, runMs, startMs } = times;
    const outcome = !Number.isFinite(readyMs)
      ? 'never becomes ready'
      : controllerOf(pod)?.kind === 'Job'
        ? `succeeds after ${durationText(startMs + initMs + runMs)}`
        : `becomes ready in ${durationText(startMs + initMs + readyMs)}`;
    this.assumed.add(`${imagesOf(pod)} ${outcome}${basis}`);
    return times;
  }

  of(pod: Stored<Pod>): PodTimes {
    return this.#entry(pod).times;
  }

  #entry(pod: Stored<Pod>): { readonly times: PodTimes; readonly basis: string } {
    const keys = groupKeysOf(pod);
    const entry = this.#known.get(keys[0]) ?? this.#estimate(pod, keys);
    // A long-running fork sees ever more Jobs.
    if (this.#known.size > 10_000) this.#known.clear();
    this.#known.set(keys[0], entry);
    return entry;
  }

  #estimate(pod: Stored<Pod>, keys: readonly string[]): { readonly times: PodTimes; readonly basis: string } {
    this.#samples ??= samplesOf(this.#state);
    const groups = keys.map((key) => this.#samples?.get(key) ?? []);
    const nearest = (stage: Stage): readonly Sample[] =>
      groups.map((group) => group.filter((sample) => sample[stage] !== undefined)).find(({ length }) => length > 0) ??
      [];
    const learned = (stage: Stage): number | undefined => typical(nearest(stage).map((sample) => sample[stage] ?? 0));
    const { containers, initContainers = [] } = pod.spec;
    const given = this.#assume.find(({ image }) =>
      [...containers, ...initContainers].some((each) => each.image === image),
    );
    const coldMs = learned('coldStartMs');
    const startMs = Math.max(100, learned('startMs') ?? Math.min(coldMs ?? defaults.startMs, defaults.startMs));
    const [sameTemplate = []] = groups;
    const isFailing = sameTemplate.length > 0 && sameTemplate.every((sample) => sample.isFailing);
    const probeMs = Math.max(0, ...containers.map(probeDelayMs));
    const initCount = initContainers.filter(({ restartPolicy }) => restartPolicy !== 'Always').length;
    const times: PodTimes = {
      pullMs: given?.pullMs ?? (coldMs === undefined ? defaults.pullMs : Math.max(0, coldMs - startMs)),
      startMs,
      initMs: initCount === 0 ? 0 : (learned('initMs') ?? initCount * (given?.runsForMs ?? defaults.initMs)),
      readyMs:
        given?.readyAfterMs ??
        (isFailing ? Number.POSITIVE_INFINITY : probeMs === 0 ? 0 : Math.max(probeMs, learned('readyMs') ?? 0)),
      runMs: given?.runsForMs ?? learned('runMs') ?? defaults.runMs,
      stopMs: given?.stopsAfterMs ?? Math.max(learned('stopMs') ?? defaults.stopMs, ...containers.map(preStopMs)),
    };
    const basis = nearest(controllerOf(pod)?.kind === 'Job' ? 'runMs' : 'readyMs');
    if (given !== undefined) return { times, basis: ', as specified' };
    if (isFailing) return { times, basis: ', like its existing pods' };
    if (basis.length > 0) return { times, basis: `, like ${basis[0]?.images} (${counted(basis.length, 'start')})` };
    return { times, basis: `, after a pull of ${durationText(times.pullMs)} (defaults: no similar pod has run)` };
  }
}

/** The least time that the probes of a container need. */
function probeDelayMs({ readinessProbe, startupProbe }: Container): number {
  if (readinessProbe === undefined && startupProbe === undefined) return 0;
  return 1_000 * Math.max(readinessProbe?.initialDelaySeconds ?? 0, startupProbe?.initialDelaySeconds ?? 0) + 300;
}

function preStopMs({ lifecycle }: Container): number {
  return 1_000 * Number(lifecycle?.preStop?.sleep?.seconds ?? 0);
}

/** The mean of the middle half. It ignores outliers as a median does, but resolves the whole seconds of timestamps. */
function typical(values: readonly number[]): number | undefined {
  const skipped = Math.floor((values.length + 1) / 4);
  const middle = values.toSorted((a, b) => a - b).slice(skipped, values.length - skipped);
  return middle.length === 0 ? undefined : middle.reduce((sum, value) => sum + value, 0) / middle.length;
}

function samplesOf({ deletedPods, pods }: ForkState): ReadonlyMap<string, readonly Sample[]> {
  const all = [...deletedPods, ...pods.map((pod) => ({ pod, atMs: undefined }))].filter(({ pod }) => pod.spec.nodeName);
  all.sort((a, b) => a.pod.metadata.creationTimestamp.localeCompare(b.pod.metadata.creationTimestamp));
  const pulled = new Set<string>();
  const groups = new Map<string, Sample[]>();
  for (const { atMs, pod } of all) {
    const place = `${pod.spec.nodeName} ${imagesOf(pod)}`;
    const sample = sampleOf(pod, atMs, !pulled.has(place));
    pulled.add(place);
    for (const key of groupKeysOf(pod)) {
      const group = groups.get(key) ?? [];
      groups.set(key, group);
      group.push(sample);
    }
  }
  return groups;
}

/** `isFirst`: no earlier pod on its node had its images, so its start probably included a pull. */
function sampleOf(pod: Stored<Pod>, deletedMs: number | undefined, isFirst: boolean): Sample {
  const { conditions = [], containerStatuses = [], initContainerStatuses = [], phase, reason } = pod.status ?? {};
  const statuses = [...initContainerStatuses, ...containerStatuses];
  const facts = {
    images: imagesOf(pod),
    isFailing: statuses.some(({ state }) => failingReasons.has(state?.waiting?.reason)),
  };
  if (reason === 'NodeLost' || statuses.some(({ restartCount }) => restartCount > 0)) return facts;
  const timeOf = (text: string | undefined): number => parseTime(text ?? '') ?? Number.NaN;
  const since = (wanted: string): number =>
    timeOf(conditions.find(({ status, type }) => type === wanted && status === 'True')?.lastTransitionTime);
  const starts = (of: typeof containerStatuses) =>
    of.map(({ state }) => timeOf((state?.running ?? state?.terminated)?.startedAt));
  const span = (fromMs: number, toMs: number, mostMs = readyMsMax): number | undefined =>
    toMs - fromMs >= 0 && toMs - fromMs <= mostMs ? toMs - fromMs : undefined;
  const [firstMs, mainMs] = [Math.min(...starts(statuses)), Math.max(...starts(containerStatuses))];
  const finishedMs = Math.max(...containerStatuses.map(({ state }) => timeOf(state?.terminated?.finishedAt)));
  const { deletionGracePeriodSeconds = 0, deletionTimestamp } = pod.metadata;
  const graceMs = 1_000 * Number(deletionGracePeriodSeconds);
  const wasStopped = deletedMs !== undefined && graceMs > 0;
  return {
    ...facts,
    [isFirst ? 'coldStartMs' : 'startMs']: span(since('PodScheduled'), firstMs),
    initMs: initContainerStatuses.length === 0 ? undefined : span(firstMs, mainMs),
    readyMs: span(mainMs, since('Ready')),
    runMs: phase === 'Succeeded' ? span(mainMs, finishedMs, Number.MAX_SAFE_INTEGER) : undefined,
    stopMs: wasStopped ? span(timeOf(deletionTimestamp) - graceMs, deletedMs) : undefined,
  };
}
