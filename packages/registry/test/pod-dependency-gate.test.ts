import { afterEach, beforeEach, expect, test } from 'vitest';
import {
  admin,
  at,
  type Fixture,
  openTestRegistry,
  pod,
  rejectionOf,
} from '../../../test/support/registry/registry-fixture.ts';

let engine: Fixture;
beforeEach(async () => {
  engine = await openTestRegistry();
});
afterEach(() => engine[Symbol.asyncDispose]());

function dependingOn(text: string): object {
  const { metadata, ...rest } = pod('web') as { readonly metadata: object };
  return { ...rest, metadata: { ...metadata, annotations: { 'berth.dev/depends-on': text } } };
}

test('a pod with dependencies gets a scheduling gate', async () => {
  const made = await engine.registry.create('pods', 'default', dependingOn('deployment/db, Job/migrate'), admin);
  expect(at(made, 'spec', 'schedulingGates')).toEqual([{ name: 'berth.dev/depends-on' }]);
  expect(at(made, 'status', 'conditions')).toMatchObject([{ type: 'PodScheduled', reason: 'SchedulingGated' }]);
  const free = await engine.registry.create('pods', 'default', pod('free'), admin);
  expect(at(free, 'spec', 'schedulingGates')).toBeUndefined();
});

test.each(['db', 'service/db', 'deployment/DB!', 'deployment/a/b', 'deployment/db,'])(
  'a dependency that names no workload is rejected: %s',
  async (text) => {
    const rejection = await rejectionOf(engine.registry.create('pods', 'default', dependingOn(text), admin));
    expect(rejection.message).toContain('metadata.annotations[berth.dev/depends-on]: must be KIND/NAME');
  },
);
