import { type HealthProblem, problemTexts } from '@berth/api/health';
import type { Application, Replica } from './applications.ts';
import type { Condition } from './health.ts';
import { podProblemText } from './pod-problem.ts';

/** One reason why an application is not healthy. */
export interface Finding extends Condition {
  readonly message: string;
  /** What to do. */
  readonly action?: string;
  /** The replicas that have this problem. */
  readonly pods: readonly string[];
}

/**
 * The reasons why an application is not healthy, the worst first. The pods show a problem at once and also in the past.
 * The server's health model adds what only other objects show, and the remedies.
 */
export function findingsOf(
  application: Application,
  claimNames: readonly string[],
  problems: readonly HealthProblem[],
): readonly Finding[] {
  const { label, name, namespace, replicas } = application;
  const own = problems.filter(
    ({ code, subject }) =>
      code !== 'WorkloadUnavailable' &&
      subject.namespace === namespace &&
      (subject.kind === 'PersistentVolumeClaim'
        ? claimNames.includes(subject.name)
        : subject.kind === label && subject.name === name),
  );
  const unhealthy = replicas.filter(({ health }) => health !== 'good' && health !== 'ended');
  const groups = Map.groupBy(unhealthy, (replica) => `${replica.health} ${replica.label}`);
  const ofPods = [...groups.values()].flatMap((group) => findingOfReplicas(group, own));
  const others = own
    .filter(({ pod }) => pod === undefined)
    .map((problem): Finding => {
      const { code, severity, subject, volume = subject.name } = problem;
      const { action, message } = problemTexts(problem);
      const about = subject.kind === label ? '' : `${volume}: `;
      return {
        health: severity === 'Critical' ? 'bad' : 'waiting',
        label: code,
        message: about + message,
        action,
        pods: [],
      };
    });
  return [...ofPods, ...others].toSorted(
    (left, right) => Number(right.health === 'bad') - Number(left.health === 'bad'),
  );
}

function findingOfReplicas(group: readonly Replica[], problems: readonly HealthProblem[]): readonly Finding[] {
  const [first] = group;
  if (first === undefined) return [];
  const pods = group.map(({ name }) => name);
  const known = problems.find(({ pod }) => pod !== undefined && pods.includes(pod));
  const { health, label, pod } = first;
  const reported = podProblemText(pod)?.replace(`${label}: `, '');
  const message = reported ?? known?.message ?? stateTexts[label] ?? '';
  return [{ health, label, message, pods, ...(known === undefined ? {} : { action: known.action }) }];
}

const stateTexts: Readonly<Record<string, string>> = {
  NotReady: 'The containers are running, but their readiness probes have not succeeded.',
  Unknown: 'The node is unreachable.',
};
