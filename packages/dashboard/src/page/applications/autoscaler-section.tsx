import type { HorizontalPodAutoscaler, Stored } from '@berth/api';
import {
  metricTexts,
  readScalingDecisions,
  scaledToZeroCondition,
  scalingDecisionsAnnotation,
  scalingDecisionText,
} from '@berth/api/autoscaling';
import type { ReactElement } from 'react';
import { useClock } from '../cluster/viewing.ts';
import { ageText } from '../model/amount-text.ts';
import { objectRoute } from '../model/api-kind.ts';
import { ConditionText } from '../shell/mark.tsx';
import type { Routing } from '../shell/routing.ts';

interface AutoscalerSectionProps {
  readonly autoscaler: Stored<HorizontalPodAutoscaler>;
  readonly routing: Routing;
}

/** The range and metrics of an autoscaler, what holds it back, and its last decisions. */
export function AutoscalerSection({ autoscaler, routing }: AutoscalerSectionProps): ReactElement {
  const nowMs = useClock();
  const { metadata, spec, status } = autoscaler;
  const decisions = readScalingDecisions(metadata.annotations?.[scalingDecisionsAnnotation]);
  const obstacles = (status?.conditions ?? []).filter(({ reason, status: is, type }) =>
    type === 'ScalingLimited'
      ? is === 'True' && reason !== 'TooFewReplicas'
      : is === 'False' && type !== scaledToZeroCondition,
  );
  const sleep = status?.conditions?.find(({ type }) => type === scaledToZeroCondition);
  const chosen = objectRoute('horizontalpodautoscalers.autoscaling', metadata.namespace, metadata.name);
  return (
    <section aria-label="Autoscaler">
      <h2>Autoscaler</h2>
      <ul className="sentences">
        <li>
          <p>
            <a className="name" href={routing.href({ view: 'resources', chosen })}>
              {metadata.name}
            </a>{' '}
            keeps {spec.minReplicas ?? 1} to {spec.maxReplicas} replicas. Current and target: {metricTexts(autoscaler)}
          </p>
        </li>
        {sleep?.message === undefined ? null : <li>Scale to zero: {sleep.message}</li>}
        {obstacles.map(({ message, reason = '', type }) => (
          <li key={type}>
            <ConditionText health="waiting" label={reason} /> {message}
          </li>
        ))}
        {decisions.length === 0 ? <li>It has not changed the number of replicas yet.</li> : null}
        {decisions.map((decision) => (
          <li key={`${decision.at} ${decision.from} ${decision.to}`}>
            <strong>
              From {decision.from} to {decision.to} replicas
            </strong>{' '}
            <small>{ageText(decision.at, nowMs)} ago</small>
            <p>
              {scalingDecisionText(decision)}
              {decision.wanted === undefined ? '' : `. The metric asked for ${decision.wanted}.`}
            </p>
          </li>
        ))}
      </ul>
    </section>
  );
}
