import type { ContainerStatus, Pod } from '@berth/api';
import type { ReactElement } from 'react';
import { useCan } from '../cluster/permissions.ts';
import { useClock } from '../cluster/viewing.ts';
import { ageText } from '../model/amount-text.ts';
import type { Condition } from '../model/health.ts';
import { textAt } from '../model/object-facts.ts';
import { ConditionText } from '../shell/mark.tsx';
import type { Routing } from '../shell/routing.ts';
import { Facts, Section } from './detail-parts.tsx';

/** The containers of a pod with their state, or those of a workload's template. */
export function ContainerList({ pod, routing }: { readonly pod: Pod; readonly routing: Routing }): ReactElement {
  const { kind, metadata, spec, status } = pod;
  const { name = '', namespace = '' } = metadata;
  const nowMs = useClock();
  const mayReadLogs = useCan({ verb: 'get', group: '', resource: 'pods', subresource: 'log', namespace, name });
  const groups = [
    { role: 'init container', containers: spec.initContainers, statuses: status?.initContainerStatuses },
    { role: '', containers: spec.containers, statuses: status?.containerStatuses },
    { role: 'ephemeral container', containers: spec.ephemeralContainers, statuses: status?.ephemeralContainerStatuses },
  ];
  return (
    <Section title="Containers">
      {groups.flatMap(({ containers = [], role, statuses }) =>
        containers.map((container) => {
          const known = statuses?.find((each) => each.name === container.name);
          const last = known?.lastState?.terminated;
          const lines = (texts: readonly string[] = []): string => texts.join('\n');
          return (
            <div key={container.name} className="object-value">
              <div className="tools">
                <h3 className="name">{container.name}</h3>
                {role === '' ? null : <small>{role}</small>}
                {known === undefined ? null : <ConditionText {...containerCondition(known)} />}
              </div>
              <Facts
                facts={[
                  ['Message', known?.state?.waiting?.message ?? known?.state?.terminated?.message],
                  ['Image', container.image],
                  ['Command', [...(container.command ?? []), ...(container.args ?? [])].join(' ')],
                  ['Restarts', known?.restartCount],
                  [
                    'Last exit',
                    last && `${last.reason ?? 'Exited'}, code ${last.exitCode}, ${ageText(last.finishedAt, nowMs)} ago`,
                  ],
                  [
                    'Ports',
                    container.ports
                      ?.map(({ containerPort, protocol = 'TCP' }) => `${containerPort}/${protocol}`)
                      .join(', '),
                  ],
                  ['Requests', textAt(container, 'resources.requests')],
                  ['Limits', textAt(container, 'resources.limits')],
                  ['Environment', lines(container.env?.map((variable) => variableText(variable)))],
                  [
                    'Mounts',
                    lines(
                      container.volumeMounts?.map(
                        (mount) => `${mount.mountPath} from ${mount.name}${mount.readOnly ? ', read-only' : ''}`,
                      ),
                    ),
                  ],
                ]}
              />
            </div>
          );
        }),
      )}
      {kind === 'Pod' && mayReadLogs ? (
        <p>
          <a href={routing.href({ view: 'applications', chosen: ['pods', namespace, name] })}>Logs</a>
        </p>
      ) : null}
    </Section>
  );
}

function variableText({
  name,
  value = '',
  valueFrom,
}: NonNullable<Pod['spec']['containers'][number]['env']>[number]): string {
  if (valueFrom === undefined) return `${name}=${value}`;
  const { configMapKeyRef: map, fieldRef, resourceFieldRef, secretKeyRef: secret } = valueFrom;
  if (secret !== undefined) return `${name} from Secret ${secret.name}, key ${secret.key}`;
  if (map !== undefined) return `${name} from ConfigMap ${map.name}, key ${map.key}`;
  return `${name} from ${fieldRef?.fieldPath ?? resourceFieldRef?.resource ?? 'a file'}`;
}

function containerCondition({ ready, state }: ContainerStatus): Condition {
  if (state?.running !== undefined)
    return ready ? { health: 'good', label: 'Running' } : { health: 'waiting', label: 'Running, not ready' };
  if (state?.terminated !== undefined) {
    const { exitCode, reason = 'Exited' } = state.terminated;
    return { health: exitCode === 0 ? 'ended' : 'bad', label: `${reason}, code ${exitCode}` };
  }
  const label = state?.waiting?.reason ?? 'Waiting';
  return { health: /Err|BackOff|Invalid/.test(label) ? 'bad' : 'waiting', label };
}
