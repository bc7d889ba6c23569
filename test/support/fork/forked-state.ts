import { type Manifest, type PlanResult, parsePlanRequest } from '@berth/scenario';
import { prefixRange } from '@berth/store';
import { expect } from 'vitest';
import { ObjectWrites } from '../../../packages/fork/src/fork/object-writes.ts';
import { type Fork, type ForkState, forkStateOf, openFork, planForks } from '../../../packages/fork/src/forks.ts';

/** The present state of a fork, as the start of further forks. */
export async function stateOf({ core, state, world }: Fork): Promise<ForkState> {
  const { kvs, revision } = await core.store.range({ ...prefixRange('/registry/'), consistency: { kind: 'local' } });
  const objects = kvs.filter(({ key }) => !key.startsWith('/registry/events/'));
  return forkStateOf({ header: { ...state.header, revision, wallMs: world.clock.wallMs() }, objects, deletedPods: [] });
}

/** Applies manifests to a fork. A rejected one fails the test. */
export async function applyAll(fork: Fork, namespace: string, manifests: readonly object[]): Promise<void> {
  const writes = new ObjectWrites(fork, namespace);
  for (const manifest of manifests) {
    const { detail, kind, subject } = await fork.world.run(writes.apply(manifest as Manifest, 'client'));
    expect(kind, `${subject}: ${detail}`).not.toBe('rejected');
  }
}

export function plan(state: ForkState, request: object): Promise<PlanResult> {
  const host = { mayWrite: async () => true, onRun: () => undefined, settleLimitMs: 900_000 };
  return planForks(state, parsePlanRequest({ namespace: 'shop', ...request }), host);
}

/** The objects that an untouched fork writes in its first minute. */
export async function writesAtRest(state: ForkState): Promise<readonly string[]> {
  await using fork = await openFork(state, { seed: 1 });
  const written: string[] = [];
  using _following = fork.core.cache.onChange(({ key, resource }) => written.push(`${resource}/${key}`));
  await fork.world.runFor(60_000);
  return [...written];
}

export function deployment(name: string, replicas: number, container: object = {}, metadata: object = {}): object {
  const labels = { app: name };
  const template = { metadata: { labels }, spec: { containers: [{ name, image: `${name}:1`, ...container }] } };
  return {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name, ...metadata },
    spec: { replicas, selector: { matchLabels: labels }, template },
  };
}
