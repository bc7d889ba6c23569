import { formatAge } from '@berth/api';
import { type HealthProblem, type HealthResponse, listedProblems, problemTexts, subjectText } from '@berth/api/health';
import { type ReactElement, useMemo } from 'react';
import { type ObjectOf, pathOfKind } from '../cluster/kinds.ts';
import { useApiQuery } from '../cluster/use-api-query.ts';
import { useClock, useObjectsAt, useViewing } from '../cluster/viewing.ts';
import { allKnown, isForbidden, type Known, known, mapKnown, unlessStale } from '../model/known.ts';
import { pastProblems, presentProblems, problemTarget } from '../model/problems.ts';
import { ConditionText } from '../shell/mark.tsx';
import type { Routing } from '../shell/routing.ts';
import { FailureNote } from '../shell/when-known.tsx';
import { ControlPlane } from './control-plane.tsx';
import { PodReasons } from './pod-reasons.tsx';
import '../style/why.css';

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
  const problems = useMemo(() => {
    if (moment.kind === 'now') return presentProblems(unlessStale(health), scope);
    const past = allKnown({ pods, nodes: isForbidden(nodes) ? known([]) : nodes });
    return mapKnown(past, (all) => pastProblems(all.nodes, all.pods, moment.atMs));
  }, [moment, scope, nodes, pods, health]);
  const [namespace, name] = routing.route.chosen;
  const chosen = useObjectsAt<ObjectOf<'pods'>>(
    name === undefined || isPast
      ? undefined
      : { path: pathOfKind('pods', namespace), fieldSelector: `metadata.name=${name}` },
  );
  const candidates = isPast ? pods : chosen;
  const pod =
    candidates.state === 'known'
      ? candidates.value.find(({ metadata }) => metadata.namespace === namespace && metadata.name === name)
      : undefined;
  return (
    <div className="why" data-has-detail={pod !== undefined}>
      <header className="opening">
        <h1>{headingOf(problems)}</h1>
      </header>
      <div className="why-list">
        <FailureNote data={problems} what="the problems" />
        <FailureNote data={chosen} what={`the pod ${name}`} />
        {isPast && problems.state === 'known' && (
          <p className="hint">For a past time, only {isForbidden(nodes) ? 'pods' : 'nodes and pods'} are checked.</p>
        )}
        <ul className="problem-list">
          {problems.state === 'known' &&
            listedProblems(problems.value, listedMax).map((problem) => (
              <li key={`${problem.code} ${subjectText(problem.subject)} ${problem.pod ?? problem.message}`}>
                <ProblemEntry problem={problem} routing={routing} isShown={pod !== undefined && problem.pod === name} />
              </li>
            ))}
        </ul>
        {moment.kind === 'past' ? null : (
          <ControlPlane servers={mapKnown(unlessStale(health), ({ controlPlane }) => controlPlane.servers)} />
        )}
      </div>
      {pod === undefined ? null : <PodReasons key={pod.metadata.uid} pod={pod} routing={routing} />}
    </div>
  );
}

function headingOf(problems: Known<readonly HealthProblem[]>): string {
  if (problems.state !== 'known') return problems.state === 'loading' ? 'Checking health…' : 'The health is unknown';
  const { length } = problems.value;
  return length === 1 ? '1 problem' : `${length || 'No'} problems`;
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
