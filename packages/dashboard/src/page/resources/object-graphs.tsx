import type { ApiObject, Stored } from '@berth/api';
import { referencesOf } from '@berth/client';
import type { ReactElement } from 'react';
import { RouteGraphs, UsageGraphs } from '../graphs/usage-graphs.tsx';
import type { ApiKind } from '../model/api-kind.ts';
import type { Subject } from '../model/charts.ts';
import { Section } from './detail-parts.tsx';

interface ObjectGraphsProps {
  readonly kind: ApiKind;
  readonly object: Stored<ApiObject>;
}

/** The graphs of an object, if its kind has any. */
export function ObjectGraphs({ kind, object }: ObjectGraphsProps): ReactElement | null {
  const { name, namespace = '' } = object.metadata;
  const subject = subjectOf({ kind, object });
  if (subject !== undefined)
    return (
      <Section title="Usage">
        <UsageGraphs subject={subject} />
      </Section>
    );
  const isRoute = kind.id === 'ingresses.networking.k8s.io' || kind.id === 'httproutes.gateway.networking.k8s.io';
  const backends = isRoute ? referencesOf(object).filter((each) => each.kind === 'Service') : [];
  const services = kind.id === 'services' ? [name] : backends.map((each) => each.name);
  return services.length === 0 ? null : (
    <Section title={isRoute ? 'Traffic to its Services' : 'Traffic'}>
      <RouteGraphs namespace={namespace} services={services} />
    </Section>
  );
}

function subjectOf({ kind: { id }, object }: ObjectGraphsProps): Subject | undefined {
  const { name, namespace = '', ownerReferences = [] } = object.metadata;
  if (id === 'pods') return { kind: 'pod', namespace, name };
  if (id === 'nodes') return { kind: 'node', name };
  if (id === 'namespaces') return { kind: 'namespace', namespace: name };
  if (id === 'persistentvolumeclaims') return { kind: 'claim', namespace, name };
  // The usage of a Deployment's ReplicaSets is recorded for the Deployment.
  const isWorkload =
    /^(?:(?:deployments|statefulsets|daemonsets)\.apps|(?:jobs|cronjobs)\.batch)$/.test(id) ||
    (id === 'replicasets.apps' && ownerReferences.length === 0);
  return isWorkload ? { kind: 'workload', resource: id, namespace, name } : undefined;
}
