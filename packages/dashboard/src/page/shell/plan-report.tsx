import {
  counted,
  durationText,
  type Finding,
  lossVerdictOf,
  type PlanResult,
  passedText,
  type WorkloadResult,
} from '@berth/scenario';
import { type ReactElement, useEffect, useState } from 'react';
import type { Plan } from '../cluster/plan-request.ts';
import type { Health } from '../model/health.ts';
import { ConditionText, Mark } from './mark.tsx';
import { Wide } from './wide.tsx';
import '../style/plan.css';

const severities: Readonly<Record<Finding['severity'], { readonly health: Health; readonly label: string }>> = {
  failure: { health: 'bad', label: 'Failure' },
  warning: { health: 'waiting', label: 'Warning' },
  existing: { health: 'unknown', label: 'Existing problem' },
};

const severityOrder = Object.keys(severities);

/** Further rows of a list are only counted. */
const rowsMax = 50;

/** The progress or the result of `usePlan`. It has no heading of its own. */
export function PlanReport({ plan }: { readonly plan: Plan }): ReactElement {
  return (
    <div className="plan">
      <p role="status" className="plan-verdict">
        <Summary plan={plan} />
      </p>
      {plan.kind === 'running' ? <Elapsed /> : null}
      {plan.kind === 'failed' ? (
        <button type="button" onClick={plan.retry}>
          Run the plan again
        </button>
      ) : null}
      {plan.kind === 'done' ? <Details result={plan.result} /> : null}
    </div>
  );
}

function Summary({ plan }: { readonly plan: Plan }): ReactElement | string {
  if (plan.kind === 'running')
    return plan.isWaiting ? 'The server is busy with another plan. Waiting…' : 'Simulating on a copy of the cluster…';
  if (plan.kind === 'forbidden')
    return 'Your role does not allow plans. An administrator can grant berth:namespace-planner or berth:planner.';
  if (plan.kind === 'failed') return `The plan could not run: ${plan.message}`;
  const { runs, verdict } = plan.result;
  const count = (wanted: Finding['severity']): number =>
    runs.flatMap(({ findings }) => findings).filter(({ severity }) => severity === wanted).length;
  const passed = lossVerdictOf(runs) === 'notJudged' ? 'unknown' : count('warning') > 0 ? 'waiting' : 'good';
  const [health, text]: readonly [Health, string] =
    verdict === 'failed'
      ? ['bad', `${counted(count('failure'), 'check')} failed.`]
      : verdict === 'notSettled'
        ? ['waiting', `The cluster did not settle within ${durationText(runs[0]?.durationMs ?? 0)}.`]
        : [passed, passedText(runs)];
  return (
    <>
      <Mark health={health} /> <strong>{text}</strong>
    </>
  );
}

function Elapsed(): ReactElement {
  const [seconds, setSeconds] = useState(0);
  useEffect(() => {
    const ticking = setInterval(() => setSeconds((before) => before + 1), 1_000);
    return () => clearInterval(ticking);
  }, []);
  return (
    <p className="together">
      <progress aria-label="Progress of the plan" /> <small className="figure">{seconds} s</small>
    </p>
  );
}

function Details({ result: { runs, source } }: { readonly result: PlanResult }): ReactElement {
  const [only] = runs.length === 1 ? runs : [];
  const findings = runs.flatMap(({ findings: own, zone }) =>
    own.map((finding) => ({
      ...finding,
      message: `${zone === undefined ? '' : `Without ${zone}: `}${finding.message}`,
    })),
  );
  findings.sort((a, b) => severityOrder.indexOf(a.severity) - severityOrder.indexOf(b.severity));
  const workloads = only?.workloads.filter(({ isUnrelated }) => isUnrelated !== true) ?? [];
  const removedRoutes = runs.flatMap(({ effects }) => effects.filter(({ subject }) => subject.startsWith('route ')));
  const { created = 0, deleted = 0, pending = 0, waiting = 0 } = only?.pods ?? {};
  return (
    <>
      {findings.length === 0 ? null : (
        <ul className="plan-findings">
          {findings.slice(0, rowsMax).map(({ advice, message, severity }) => (
            <li key={message}>
              <ConditionText {...severities[severity]} />
              <span>
                {message}
                {advice === undefined ? null : <small>{advice}</small>}
              </span>
            </li>
          ))}
          {findings.length > rowsMax ? <li>and {findings.length - rowsMax} more</li> : null}
        </ul>
      )}
      {workloads.length === 0 ? null : <Workloads workloads={workloads} />}
      {only === undefined ? null : (
        <p>{`Pods: ${created} created, ${deleted} deleted, ${pending} pending, ${waiting} not ready at the end.`}</p>
      )}
      <Sentences
        title="Notes"
        texts={[
          ...removedRoutes.map(({ detail, subject }) => `${subject}: ${detail}`),
          ...runs.flatMap(({ notes = [] }) => notes),
        ]}
      />
      <Sentences title="Not judged" texts={runs.flatMap(({ notJudged = [] }) => notJudged)} />
      <Sentences title="Not simulated" texts={runs.flatMap(({ notSimulated }) => notSimulated)} />
      <Sentences title="Assumed" texts={runs.flatMap(({ assumed }) => assumed)} />
      <small>{`Simulated at revision ${source.revision}. No program ran, so the plan cannot know whether an image works.`}</small>
    </>
  );
}

function Workloads({ workloads }: { readonly workloads: readonly WorkloadResult[] }): ReactElement {
  const recovery = ({ isUnjudged, longestMs, openSinceMs }: WorkloadResult): string => {
    if (isUnjudged) return 'not judged';
    return openSinceMs !== undefined ? 'never' : longestMs === 0 ? 'no outage' : `after ${durationText(longestMs)}`;
  };
  return (
    <Wide>
      <table>
        <thead>
          <tr>
            {['Workload', 'Ready now', 'Lowest', 'At the end', 'Recovered'].map((title) => (
              <th key={title} scope="col">
                {title}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {workloads.slice(0, rowsMax).map((workload) => (
            <tr key={workload.id}>
              <td className="name">{workload.id}</td>
              <td>{workload.readyAtStart}</td>
              <td>{workload.lowest}</td>
              <td>{`${workload.readyAtEnd} of ${workload.desired}`}</td>
              <td>{recovery(workload)}</td>
            </tr>
          ))}
        </tbody>
      </table>
      {workloads.length > rowsMax ? <p>and {workloads.length - rowsMax} more</p> : null}
    </Wide>
  );
}

function Sentences({
  texts,
  title,
}: {
  readonly title: string;
  readonly texts: readonly string[];
}): ReactElement | null {
  const distinct = [...new Set(texts)];
  if (distinct.length === 0) return null;
  return (
    <details open={distinct.length <= 4}>
      <summary>{`${title} (${distinct.length})`}</summary>
      <ul className="bullets">
        {distinct.slice(0, rowsMax).map((text) => (
          <li key={text}>{text}</li>
        ))}
      </ul>
    </details>
  );
}
