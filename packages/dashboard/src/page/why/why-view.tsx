import { formatAge } from '@berth/api';
import { type HealthProblem, type HealthResponse, subjectText } from '@berth/api/health';
import { listedProblems, problemTexts } from '@berth/api/internal';
import { type ReactElement, useMemo } from 'react';
import { type ObjectOf, pathOfKind } from '../cluster/kinds.ts';
import { useApiQuery } from '../cluster/use-api-query.ts';
import { useClock, useObjectsAt, useViewing } from '../cluster/viewing.ts';
import { pastProblems, problemTarget } from '../model/problems.ts';
import { ConditionText } from '../shell/mark.tsx';
import { noticeOf } from '../shell/notice.tsx';
import type { Routing } from '../shell/routing.ts';
import { ControlPlane } from './control-plane.tsx';
import { PodReasons } from './pod-reasons.tsx';

const everyMs = 2_000;
/** More problems are only counted, unless they need an action. */
const listedMax = 200;

/** The problems of the health model, each with its cause and what to do. */
export function WhyView({ routing }: { readonly routing: Routing }): ReactElement {
  const { moment, namespace: scope } = useViewing();
  // For the present, the server evaluates the objects.
  const isPast = moment.kind === 'past';
  const nodes = useObjectsAt<ObjectOf<'nodes'>>(isPast ? pathOfKind('nodes', undefined) : undefined);
  const pods = useObjectsAt<ObjectOf<'pods'>>(isPast ? pathOfKind('pods', scope) : undefined);
  const query = scope === undefined ? '' : `?namespace=${encodeURIComponent(scope)}`;
  const health = useApiQuery<HealthResponse>(moment.kind === 'past' ? undefined : `/berth/v1/health${query}`, {
    everyMs,
  });
  const problems = useMemo(
    () => (moment.kind === 'past' ? pastProblems(nodes.items, pods.items, moment.atMs) : health.value?.problems),
    [moment, nodes.items, pods.items, health.value],
  );
  const [namespace, name] = routing.route.chosen;
  const chosen = useObjectsAt<ObjectOf<'pods'>>(
    name === undefined || isPast
      ? undefined
      : { path: pathOfKind('pods', namespace), fieldSelector: `metadata.name=${name}` },
  );
  const pod = (isPast ? pods : chosen).items.find(
    ({ metadata }) => metadata.namespace === namespace && metadata.name === name,
  );
  return (
    <div className="why" data-has-detail={pod !== undefined}>
      <header className="opening">
        <h1>{headingOf(problems)}</h1>
      </header>
      <div className="why-list">
        {noticeOf('pods', isPast ? pods : chosen)}
        {health.problem === undefined ? null : <p role="alert">The health check failed: {health.problem}</p>}
        <ul className="problem-list">
          {listedProblems(problems ?? [], listedMax).map((problem) => (
            <li key={`${problem.code} ${subjectText(problem.subject)} ${problem.pod ?? problem.message}`}>
              <ProblemEntry problem={problem} routing={routing} isShown={pod !== undefined && problem.pod === name} />
            </li>
          ))}
        </ul>
        {moment.kind === 'past' ? null : <ControlPlane servers={health.value?.controlPlane.servers ?? []} />}
      </div>
      {pod === undefined ? null : <PodReasons key={pod.metadata.uid} pod={pod} routing={routing} />}
    </div>
  );
}

function headingOf(problems: readonly HealthProblem[] | undefined): string {
  if (problems === undefined) return 'Checking health…';
  if (problems.length === 0) return 'No problems';
  return problems.length === 1 ? '1 problem' : `${problems.length} problems`;
}

interface ProblemEntryProps {
  readonly problem: HealthProblem;
  readonly routing: Routing;
  readonly isShown: boolean;
}

function ProblemEntry({ isShown, problem, routing }: ProblemEntryProps): ReactElement {
  const { code, severity, since } = problem;
  const { action, message, subject } = problemTexts(problem);
  const nowMs = useClock();
  const age = formatAge(since, nowMs);
  return (
    <a href={routing.href(problemTarget(problem))} aria-current={isShown}>
      <ConditionText health={severity === 'Critical' ? 'bad' : 'waiting'} label={code} />
      <span className="name">{subject}</span>
      <small>{age.startsWith('<') ? severity : `${severity}, for ${age}`}</small>
      <span className="sentence">{message}</span>
      <span className="sentence">{action}</span>
    </a>
  );
}
