import { expect, test } from 'vitest';
import { admin, at, openTestRegistry, pod, rejectionOf } from '../../../test/support/registry/registry-fixture.ts';

const isDefault = { 'ingressclass.kubernetes.io/is-default-class': 'true' };
const defaultBackend = { service: { name: 'web', port: { number: 80 } } };

test.each([
  ['names no class gets the newest default', {}, {}, 'new'],
  ['names a class keeps it', {}, { ingressClassName: 'own' }, 'own'],
  ['has the old annotation gets no class', { 'kubernetes.io/ingress.class': 'own' }, {}, undefined],
])('an Ingress that %s', async (_title, annotations, spec, expected) => {
  await using engine = await openTestRegistry();
  for (const metadata of [
    { name: 'early', annotations: isDefault },
    { name: 'new', annotations: isDefault },
    { name: 'plain' },
  ]) {
    await engine.registry.create(
      'ingressclasses.networking.k8s.io',
      undefined,
      { metadata, spec: { controller: 'example.com/c' } },
      admin,
    );
    engine.advanceClock(1000);
  }
  const ingress = { metadata: { name: 'web', annotations }, spec: { defaultBackend, ...spec } };
  const made = await engine.registry.create('ingresses.networking.k8s.io', 'default', ingress, admin);
  expect(at(made, 'spec', 'ingressClassName')).toBe(expected);
});

const withContainer = (fields: object) => ({ containers: [{ name: 'c', image: 'web:1', ...fields }] });

test.each<[string, (name: string) => object]>([
  ['a volume', (secretName) => ({ volumes: [{ name: 'v', secret: { secretName } }] })],
  ['a variable', (name) => withContainer({ env: [{ name: 'A', valueFrom: { secretKeyRef: { name, key: 'k' } } }] })],
  ['envFrom', (name) => withContainer({ envFrom: [{ secretRef: { name } }] })],
  ['imagePullSecrets', (name) => ({ imagePullSecrets: [{ name }] })],
])('an account that enforces its list of Secrets allows no other one in %s', async (_place, using) => {
  await using engine = await openTestRegistry();
  const metadata = { name: 'default', annotations: { 'kubernetes.io/enforce-mountable-secrets': 'true' } };
  const listed = [{ name: 'listed' }];
  await engine.registry.create(
    'serviceaccounts',
    'default',
    { metadata, secrets: listed, imagePullSecrets: listed },
    admin,
  );
  await engine.registry.create('pods', 'default', pod('a', using('listed')), admin);
  expect(await rejectionOf(engine.registry.create('pods', 'default', pod('b', using('other')), admin))).toMatchObject({
    code: 403,
    message: expect.stringContaining('the Secret other is not allowed'),
  });
});

test('a pod cannot gain preemption that its class denies', async () => {
  await using engine = await openTestRegistry();
  const patient = { metadata: { name: 'patient' }, value: 5, preemptionPolicy: 'Never' };
  await engine.registry.create('priorityclasses.scheduling.k8s.io', undefined, patient, admin);
  const sent = pod('a', { priorityClassName: 'patient', preemptionPolicy: 'PreemptLowerPriority' });
  expect(await rejectionOf(engine.registry.create('pods', 'default', sent, admin))).toMatchObject({ code: 403 });
});
