// Whether a stack works, and otherwise why not. It arranges what `berth stack ps` and the health model report.
import { type Pod, podClaims } from '@berth/api';
import {
  actionTest,
  type HealthProblem,
  isPodReady,
  type ProblemCode,
  problemTexts,
  releaseProblem,
  stackRemedyOf,
  standalonePodProblems,
} from '@berth/api/health';
import { currentRelease, isReleaseFinished, type StackRelease } from '@berth/api/stack';
import {
  activityOf,
  isWorking,
  type LiveService,
  releaseFailure,
  type ServiceStatus,
  serviceStatus,
  stackCommandLine,
} from '@berth/stack';
import type { Health } from './health.ts';

export interface StackState {
  readonly stack: string;
  readonly namespace: string;
  readonly live: ReadonlyMap<string, LiveService>;
  readonly operations: readonly StackRelease[];
  /** Its Ingresses and Services, as `Kind/name`. */
  readonly routes: readonly string[];
}

export type FailingContainer = NonNullable<ServiceStatus['failingContainer']> & { readonly isReady?: boolean };

export interface Cause {
  /** Such as `Service web`. */
  readonly subject: string;
  readonly health: Health;
  readonly messages: readonly string[];
  /** Its log may show the cause. */
  readonly container?: FailingContainer | undefined;
  readonly steps: readonly string[];
}

export interface StackCondition {
  readonly health: Health;
  readonly title: string;
  /** What a release is doing. */
  readonly activity: string | undefined;
  readonly causes: readonly Cause[];
}

interface JudgedService extends Cause {
  readonly name: string;
  readonly state: ServiceStatus['state'];
  /** Undefined if it is ready. */
  readonly verdict: keyof typeof verdicts | undefined;
}

/** The worst first. */
const verdicts = { down: 'bad', 'not healthy': 'bad', 'not ready': 'waiting', stopped: 'ended' } as const;
/** The part of the page about the data has these. */
export const isOfBackups = ({ code }: HealthProblem): boolean => /^(?:Backup|Standby)/.test(code);

/** `problems` are those of the health model. Without them, only the containers are judged. */
export function stackCondition(
  state: StackState,
  problems: readonly HealthProblem[] | undefined,
  nowMs: number,
): StackCondition {
  const release = currentRelease(state.operations);
  const services = [...state.live].map(([name, live]) => judgedService(state, name, live, problems, nowMs));
  // A service that is down degrades its routes.
  const hasOutage = services.some(({ verdict }) => verdict === 'down');
  const others = otherProblems(state, problems ?? []).filter(({ code }) => !hasOutage || code !== 'RouteDegraded');
  const causes = [
    ...Map.groupBy(others, subjectOf)
      .entries()
      .map(([subject, own]) => causeOf(subject, own)),
    ...services.filter(({ messages }) => messages.length > 0),
    ...releaseCauses(state, services),
  ].toSorted((a, b) => Number(b.health === 'bad') - Number(a.health === 'bad'));
  const activity = release === undefined || isReleaseFinished(release) ? undefined : activityOf(release);
  const result = (health: Health, title: string): StackCondition => ({ health, title, activity, causes });
  for (const [verdict, health] of Object.entries(verdicts)) {
    const names = services.filter((each) => each.verdict === verdict).map(({ name }) => name);
    const subject = `${new Intl.ListFormat('en-GB').format(names)} ${names.length === 1 ? 'is' : 'are'}`;
    if (names.length > 0) return result(health, `${subject} ${verdict}`);
  }
  const has = (code: ProblemCode): boolean => others.some((each) => each.code === code);
  if (!isWorking(services, release) || has('RequestsFailing')) return result('bad', 'Requests to the stack fail');
  if (has('RouteNotServed')) return result('bad', 'A host name of the stack is not served');
  if (problems === undefined) return result('unknown', 'All containers are ready');
  if (causes.some(({ health }) => health === 'bad')) return result('bad', 'The stack runs, but needs attention');
  return causes.length === 0 ? result('good', 'The stack works') : result('waiting', 'The stack works, with warnings');
}

function judgedService(
  place: StackState,
  name: string,
  live: LiveService,
  all: readonly HealthProblem[] | undefined,
  nowMs: number,
): JudgedService {
  const { allPods, workload } = live;
  const { failingContainer, note, state } = serviceStatus(live, nowMs);
  const remedyOf = (code: string) =>
    stackRemedyOf(code as ProblemCode, { stack: place.stack, service: name }, place.namespace);
  const found =
    all?.filter(({ subject }) => subject.kind === workload.kind && subject.name === name) ??
    standalonePodProblems(allPods, nowMs).map((each) => ({ ...each, action: remedyOf(each.code) ?? each.action }));
  // The consequences of a lost server would hide its outage.
  const needed = found.filter(actionTest(all ?? found));
  // The step for a cause comes before those that only lead to the logs.
  const general = ['ContainerFailing', 'WorkloadUnavailable'].map(remedyOf);
  const rankOf = ({ action }: HealthProblem): number => general.indexOf(action);
  const problems = (needed.length > 0 ? needed : found).toSorted((a, b) => rankOf(a) - rankOf(b));
  const cause = causeOf(`Service ${name}`, problems, allPods);
  const own = { ...cause, name, state, container: failingContainer ?? containerOf(problems, allPods) };
  if (state === 'ready') return { ...own, verdict: undefined };
  if (state === 'stopped') {
    const steps = [`Run "${stackCommandLine('start', place)}".`];
    return { ...own, health: 'ended', verdict: 'stopped', messages: ['A user or a restore has stopped it'], steps };
  }
  const hasCrashed = allPods.some(({ status }) =>
    status?.containerStatuses?.some(({ ready, restartCount }) => !ready && restartCount > 0),
  );
  const isFailing = state !== 'progressing' || problems.length > 0 || hasCrashed;
  const isDown = (workload.kind === 'Deployment' || workload.kind === 'DaemonSet') && !allPods.some(isPodReady);
  const verdict = !isFailing ? 'not ready' : isDown ? 'down' : 'not healthy';
  // The health model waits before it reports a container.
  const early = { messages: [note], steps: isFailing ? [remedyOf('PodNotReady') ?? ''] : [] };
  return { ...own, ...(problems.length === 0 && early), health: verdicts[verdict], verdict };
}

function containerOf(problems: readonly HealthProblem[], pods: readonly Pod[]): FailingContainer | undefined {
  const { pod: name } = problems.find(({ code }) => code === 'ContainerUnhealthy') ?? {};
  const container = pods.find(({ metadata }) => metadata.name === name)?.spec.containers[0]?.name;
  return name === undefined || container === undefined ? undefined : { pod: name, container, isReady: true };
}

/** Those of its routes, its volumes and its servers. A replica without a server may wait for any that has failed. */
function otherProblems({ live, routes }: StackState, problems: readonly HealthProblem[]): readonly HealthProblem[] {
  const pods = [...live.values()].flatMap(({ allPods }) => allPods);
  const own = new Set([
    ...routes,
    ...pods.flatMap(podClaims).map(({ name }) => `PersistentVolumeClaim/${name}`),
    ...pods.map(({ spec }) => `Node/${spec.nodeName}`),
  ]);
  const isUnplaced = problems.some(
    ({ code, pod }) => code === 'PodUnschedulable' && pods.some(({ metadata }) => metadata.name === pod),
  );
  return problems
    .filter(({ subject: { kind, name } }) => own.has(`${kind}/${name}`) || (isUnplaced && kind === 'Node'))
    .filter((each) => !isOfBackups(each));
}

function subjectOf({ subject: { kind, name }, volume = name }: HealthProblem): string {
  if (kind === 'Node') return `Server ${name}`;
  return kind === 'PersistentVolumeClaim' ? `Volume ${volume}` : 'Host names and ports';
}

function causeOf(subject: string, problems: readonly HealthProblem[], pods: readonly Pod[] = []): Cause {
  const texts = problems.map(problemTexts);
  // The outage of a service quotes the problem of its replica.
  const messages = texts
    .map(({ message }) => message)
    .filter((message, _, all) => !all.some((other) => other !== message && other.includes(message)))
    .map((text) =>
      pods.reduce((shown, { metadata: { name } }) => shown.replaceAll(`pod ${name}`, `replica ${name}`), text),
    );
  const actions = texts.map(({ action }) => action);
  // Two steps with the same commands say the same.
  const commandsOf = (action: string): readonly string[] => action.match(/"berth [^"]+"/g) ?? [action];
  const steps = actions.filter(
    (action, at) =>
      !commandsOf(action).every((command) => actions.slice(0, at).some((earlier) => earlier.includes(command))),
  );
  const isGrave = ({ code, severity }: HealthProblem): boolean => severity === 'Critical' || code === 'NodeNotReady';
  const health = problems.some(isGrave) ? 'bad' : 'waiting';
  return { subject, health, messages: [...new Set(messages)], steps };
}

function releaseCauses({ operations }: StackState, services: readonly JudgedService[]): readonly Cause[] {
  const release = currentRelease(operations);
  const problem = releaseProblem(release);
  if (problem === undefined) return [];
  const { release: number = 0, services: reports = [] } = release?.status ?? {};
  const { container, pod } = reports.find(({ evidence }) => evidence?.pod !== undefined)?.evidence ?? {};
  const isShown = services.some((each) => each.container?.pod === pod);
  const failure = releaseFailure({ number, result: 'pending' }, operations);
  return [
    {
      subject: number === 0 ? 'The last release' : `Release ${number}`,
      health: 'waiting',
      messages: [problem.message, ...(failure === undefined || problem.message.includes(failure) ? [] : [failure])],
      container: pod === undefined || container === undefined || isShown ? undefined : { pod, container },
      steps: [problem.action],
    },
  ];
}
