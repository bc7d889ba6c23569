import { expect, test } from 'vitest';
import { namesOf, pod } from '../../../../test/support/controllers/fixtures.ts';
import { controllerReference } from '../../src/ownership.ts';
import { SimulatedNodes } from '../support/simulated-nodes.ts';

function template(labels?: object): object {
  return { metadata: { labels }, spec: { containers: [{ name: 'c', image: 'v1' }] } };
}

const web = { app: 'web' };
const hashed = (key: string) => ({ selector: { matchLabels: { [key]: 'x' } }, template: template({ [key]: 'x' }) });

/** Earlier releases accepted all of these. */
const cases = [
  { what: 'a Job without a selector', kind: 'jobs', spec: { template: template(web) } },
  { what: 'a Job with an empty selector', kind: 'jobs', spec: { selector: {}, template: template(web) } },
  {
    what: 'a Job that does not select its pods',
    kind: 'jobs',
    spec: { selector: { matchLabels: { app: 'other' } }, template: template(web) },
  },
  {
    what: 'a ReplicationController without a selector',
    kind: 'replicationControllers',
    spec: { template: template() },
  },
  {
    what: 'a ReplicationController that does not select its pods',
    kind: 'replicationControllers',
    spec: { selector: { app: 'other' }, template: template(web) },
  },
  { what: 'a Deployment that selects a hash', kind: 'deployments', spec: hashed('pod-template-hash') },
  { what: 'a DaemonSet that selects a hash', kind: 'daemonSets', spec: hashed('controller-revision-hash') },
  { what: 'a StatefulSet that selects a hash', kind: 'statefulSets', spec: hashed('controller-revision-hash') },
] as const;

test.each(cases)('$what runs one pod of its own and leaves all others alone', ({ kind, spec }) => {
  const nodes = new SimulatedNodes(['a1']);
  for (const name of ['first', 'second'])
    nodes.cluster.create('pods', pod(name, { metadata: { labels: { app: 'other' } } }));
  nodes.create(kind, spec);
  const owned = nodes.pods.filter(({ metadata }) => metadata.ownerReferences !== undefined);
  expect(namesOf(owned)).toEqual([expect.stringMatching(/^web-/)]);
  expect(namesOf(nodes.pods)).toEqual(['first', 'second', ...namesOf(owned)]);
});

test.each([[[]], [[{ type: 'Complete', status: 'True' }]]])(
  'a pod that a Job without a selector had adopted is released, and outlives the Job (conditions %j)',
  (conditions) => {
    const nodes = new SimulatedNodes(['a1']);
    const { cluster } = nodes;
    const metadata = { name: 'web', namespace: 'default' };
    const spec = { template: template(web) };
    const job = cluster.create('jobs.batch', {
      apiVersion: 'batch/v1',
      kind: 'Job',
      metadata,
      spec,
      status: { conditions },
    });
    cluster.create('pods', pod('web-server', { metadata: { ownerReferences: [controllerReference(job)] } }));
    nodes.pass(2);
    cluster.delete('jobs.batch', 'default/web');
    nodes.pass(2);
    expect(namesOf(nodes.pods)).toEqual(['web-server']);
  },
);
