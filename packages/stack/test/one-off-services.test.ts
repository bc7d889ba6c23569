import type { ApiObject } from '@berth/api';
import { expect, test } from 'vitest';
import { storedInputs } from '../src/copies/copy-releases.ts';
import type { Release } from '../src/records/release-records.ts';

const template = { spec: { containers: [{ name: 'seed', image: 'seed:1' }] } };
const job = { apiVersion: 'batch/v1', kind: 'Job', metadata: { name: 'seed' }, spec: { template } };
const deployment = { ...job, apiVersion: 'apps/v1', kind: 'Deployment' };
const ended = (type: string) => ({ status: { conditions: [{ type, status: 'True' }] } });
const completed = { metadata: { name: 'seed', annotations: { 'berth.dev/completed': 'a/seed/' } } };

test.each<[string, object, object, readonly string[], string]>([
  ['a Job that has completed since its release', job, ended('Complete'), [], 'skipped'],
  ['a Job that has failed', job, ended('Failed'), [], 'skipped'],
  ['a Job that is stopped', job, { spec: { template, parallelism: 0 } }, [], 'skipped'],
  ['a script without a restart policy that has completed', deployment, completed, [], 'skipped'],
  ['a service that its release has seen to end', deployment, {}, ['seed'], 'skipped'],
  ['a worker that runs as a Job', job, { status: { active: 1, ready: 1 } }, [], 'serves'],
  ['a worker', deployment, {}, [], 'serves'],
])('the role of %s in the copy of a backup', (_title, workload, saved, oneOff, role) => {
  const release = { number: 1, oneOff, content: { objects: [workload] } } as unknown as Release;
  const { planned } = storedInputs(release, [{ ...workload, ...saved } as ApiObject], { claims: [], contents: [] });
  expect(planned.workloads.map((each) => each.role)).toEqual([role]);
});
