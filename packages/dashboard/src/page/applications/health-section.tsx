import type { ReactElement } from 'react';
import { type Finding, findingsOf } from '../model/application-health.ts';
import { type Application, readyText } from '../model/applications.ts';
import { ConditionText, Mark } from '../shell/mark.tsx';
import type { Routing } from '../shell/routing.ts';
import { UnknownNote } from '../shell/when-known.tsx';
import { useHealth } from './use-health.ts';

interface HealthSectionProps {
  readonly application: Application;
  readonly claimNames: readonly string[];
  readonly routing: Routing;
}

/** Says whether an application is healthy, and if not, why. */
export function HealthSection({ application, claimNames, routing }: HealthSectionProps): ReactElement {
  const model = useHealth(application);
  const findings = findingsOf(application, claimNames, model.state === 'known' ? model.value.problems : []);
  // Without the health model, only the replicas are judged.
  const good =
    model.state !== 'known' ? 'The replicas are ready' : findings.length === 0 ? 'Healthy' : 'Healthy, with warnings';
  const health = findings[0]?.health === 'bad' ? 'bad' : application.health;
  const titles = {
    good,
    waiting: 'Not ready',
    bad: 'Unhealthy',
    unknown: 'Unreachable replicas',
    ended: 'Not running',
  };
  return (
    <section className="application-health" data-health={health} aria-label="Health">
      <h2>
        <Mark health={health} /> <span role="status">{titles[health]}</span> <small>{readyText(application)}</small>
      </h2>
      {model.state === 'unknown' && <UnknownNote data={model} what="its other problems" />}
      {findings.length === 0 ? null : (
        <ul>
          {findings.map((finding) => (
            <FindingEntry
              key={`${finding.label} ${finding.pods.length === 0 ? finding.message : finding.health}`}
              {...{ application, finding, routing }}
            />
          ))}
        </ul>
      )}
    </section>
  );
}

interface FindingEntryProps extends Omit<HealthSectionProps, 'claimNames'> {
  readonly finding: Finding;
}

function FindingEntry({ application: { namespace }, finding, routing }: FindingEntryProps): ReactElement {
  const { action, health, label, message, pods } = finding;
  const [pod] = pods;
  return (
    <li>
      <p>
        <strong>
          <ConditionText health={health} label={label} />
        </strong>{' '}
        {pod === undefined ? null : (
          <small>{pods.length === 1 ? '1 replica' : `${pods.length.toLocaleString('en')} replicas`}</small>
        )}
      </p>
      {message === '' ? null : <p>{message}</p>}
      {action === undefined ? null : <p className="hint">{action}</p>}
      {pod === undefined ? null : (
        <p>
          <a href={routing.href({ view: 'why', chosen: [namespace, pod] })}>Causes and events of {pod}</a>
        </p>
      )}
    </li>
  );
}
