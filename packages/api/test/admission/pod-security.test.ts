import { readFileSync } from 'node:fs';
import { podSecurityPolicy, podViolations, podViolationText } from '@berth/api';
import { expect, test } from 'vitest';

type Pod = Parameters<typeof podViolations>[1];

interface Recorded {
  readonly name: string;
  readonly in: {
    readonly level: 'privileged' | 'baseline' | 'restricted';
    readonly version?: string;
    readonly pod: { readonly metadata: { readonly annotations?: Pod['annotations'] }; readonly spec: Pod['spec'] };
  };
  readonly out: { readonly allowed: boolean; readonly reason: string };
}

/** Results recorded from Kubernetes' own library. */
const recorded = JSON.parse(
  readFileSync(new URL('../fixtures/pod-security.json', import.meta.url), 'utf8'),
) as readonly Recorded[];

test.each(recorded)('$name', ({ in: { level, pod, version = 'latest' }, out }) => {
  const found = podViolations({ level, version }, { annotations: pod.metadata.annotations ?? {}, spec: pod.spec });
  expect({ allowed: found.length === 0, reason: found.map(({ reason }) => reason).join(', ') }).toEqual(out);
});

test('a denial names the containers that must be changed, and how', () => {
  const spec = {
    containers: [{ name: 'a' }, { name: 'b', securityContext: { privileged: true } }],
  } as object as Pod['spec'];
  expect(podViolationText({ level: 'baseline', version: 'latest' }, { annotations: {}, spec })).toBe(
    'PodSecurity "baseline:latest": privileged (container "b" must not set securityContext.privileged=true)',
  );
});

test('an unknown level denies every pod and warns about none', () => {
  const labels = { 'pod-security.kubernetes.io/enforce': 'strict', 'pod-security.kubernetes.io/warn': 'strict' };
  expect([podSecurityPolicy(labels, 'enforce').level, podSecurityPolicy(labels, 'warn').level]).toEqual([
    'restricted',
    'privileged',
  ]);
});
