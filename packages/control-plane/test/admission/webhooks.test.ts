import { type Pod, resources } from '@berth/api';
import { realWorld } from '@berth/world';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { type AdmissionCluster, openAdmissionCluster } from './admission-cluster.ts';
import { patched, WebhookServer } from './webhook-server.ts';

const validating = 'validatingwebhookconfigurations.admissionregistration.k8s.io';
const mutating = 'mutatingwebhookconfigurations.admissionregistration.k8s.io';
const rule = { apiGroups: [''], apiVersions: ['v1'], operations: ['*'], resources: ['configmaps'] };

let cluster: AdmissionCluster;
beforeEach(async () => {
  cluster = await openAdmissionCluster();
});
afterEach(() => cluster[Symbol.asyncDispose]());

function webhook(server: Pick<WebhookServer, 'client'>, more: object = {}): object {
  const common = { sideEffects: 'None', admissionReviewVersions: ['v1'], rules: [rule] };
  return { name: 'gate.example.com', clientConfig: server.client, ...common, ...more };
}

function configuration(
  name: string,
  ...webhooks: readonly object[]
): { readonly metadata: object; readonly webhooks: unknown } {
  return { metadata: { name }, webhooks };
}

async function create(name: string, data: object = {}, more: object = {}): Promise<Readonly<Record<string, unknown>>> {
  return await cluster.objects.create('configmaps', 'default', { metadata: { name, ...more }, data }, cluster.context);
}

async function rejection(attempt: Promise<unknown>): Promise<{ readonly code: number; readonly message: string }> {
  const error = await attempt.then(
    () => undefined,
    (reason: unknown) => reason,
  );
  if (!(error instanceof Error)) throw new Error('the request was not denied');
  return { code: (error as Error & { readonly code: number }).code, message: error.message };
}

describe('a validating webhook', () => {
  test('receives the complete request and denies it with its own message', async () => {
    await using server = await WebhookServer.open(({ object }) =>
      object.data?.bad === 'yes'
        ? { allowed: false, status: { message: 'no bad ones', code: 418 } }
        : { allowed: true },
    );
    await cluster.put(validating, configuration('one', webhook(server)));
    await create('good');
    expect(await rejection(create('bad', { bad: 'yes' }))).toEqual({
      code: 418,
      message: 'admission webhook "gate.example.com" denied the request: no bad ones',
    });
    expect(server.asked).toHaveLength(2);
    expect(server.asked[1]).toMatchObject({
      kind: { group: '', version: 'v1', kind: 'ConfigMap' },
      resource: { group: '', version: 'v1', resource: 'configmaps' },
      name: 'bad',
      namespace: 'default',
      operation: 'CREATE',
      userInfo: { username: 'ann', groups: ['system:masters'] },
      object: { kind: 'ConfigMap', apiVersion: 'v1', metadata: { name: 'bad', uid: expect.any(String) } },
      oldObject: null,
      dryRun: false,
      options: { kind: 'CreateOptions' },
    });
  });

  test('is called for updates and deletions, with the old object', async () => {
    await using server = await WebhookServer.open(({ operation }) => ({ allowed: operation !== 'DELETE' }));
    await create('a', { x: '1' });
    await cluster.put(validating, configuration('one', webhook(server)));
    const ref = { resource: 'configmaps', namespace: 'default', name: 'a' };
    await cluster.objects.update(ref, { metadata: { name: 'a' }, data: { x: '2' } }, cluster.context);
    expect(await rejection(cluster.objects.delete(ref, {}, cluster.context))).toMatchObject({
      message: 'admission webhook "gate.example.com" denied the request without explanation',
    });
    const [update, deletion] = server.asked;
    expect([update.operation, update.object.data, update.oldObject.data]).toEqual(['UPDATE', { x: '2' }, { x: '1' }]);
    expect([deletion.operation, deletion.object, deletion.oldObject.data]).toEqual(['DELETE', null, { x: '2' }]);
  });

  test('is called only for requests that match its rules, selectors and conditions', async () => {
    await using server = await WebhookServer.open(() => ({ allowed: false }));
    await cluster.put(
      validating,
      configuration(
        'one',
        webhook(server, { name: 'a.example.com', rules: [{ ...rule, operations: ['DELETE'] }] }),
        webhook(server, { name: 'b.example.com', objectSelector: { matchLabels: { a: 'b' } } }),
        webhook(server, { name: 'c.example.com', namespaceSelector: { matchLabels: { env: 'test' } } }),
        webhook(server, {
          name: 'd.example.com',
          matchConditions: [{ name: 'not-me', expression: 'request.userInfo.username != "ann"' }],
        }),
      ),
    );
    await create('free');
    expect(server.asked).toEqual([]);
    expect((await rejection(create('held', {}, { labels: { a: 'b' } }))).message).toContain('"b.example.com"');
  });

  test('that does not respond fails the request or is ignored, depending on its failure policy', async () => {
    const heard = Promise.withResolvers<void>();
    await using server = await WebhookServer.open(() => {
      heard.resolve();
      return Promise.withResolvers<object>().promise;
    });
    // The timeout cannot fire before the review has arrived, however long that takes.
    const { after } = realWorld.timers;
    using _timers = vi
      .spyOn(realWorld.timers, 'after')
      .mockImplementation((delayMs, run) => after(delayMs, () => void heard.promise.then(run)));
    const hanging = webhook(server, { timeoutSeconds: 1 });
    await cluster.put(validating, configuration('one', hanging));
    expect(await rejection(create('a'))).toEqual({
      code: 500,
      message: `Internal error occurred: failed calling webhook "gate.example.com": failed to call webhook: Post "https://127.0.0.1:${server.port}/admit?timeout=1s": context deadline exceeded: no response within 1 s`,
    });
    // The write was attempted twice with the same review.
    expect(server.asked).toHaveLength(1);
    const ref = { resource: validating, name: 'one' };
    const lenient = configuration('one', { ...hanging, failurePolicy: 'Ignore' });
    const { metadata } = await cluster.objects.update(ref, lenient, cluster.context);
    await cluster.cache.waitFor(Number(metadata.resourceVersion) as never);
    await create('a');
    expect(await cluster.metrics.metrics()).toContain(
      'berth_admission_webhook_failures_total{name="gate.example.com",type="validating"} 2',
    );
  });

  test('is called once for a pod, even if the write is retried later', async () => {
    await using server = await WebhookServer.open(() => ({ allowed: false }));
    await cluster.put(validating, configuration('one', webhook(server, { rules: [{ ...rule, resources: ['pods'] }] })));
    using _clock = vi
      .spyOn(realWorld.clock, 'wallMs')
      .mockImplementation(() => Date.now() + server.asked.length * 5000);
    const pod = { metadata: { name: 'p' }, spec: { containers: [{ name: 'main', image: 'main:1' }] } };
    await rejection(
      cluster.objects.create('pods', 'default', pod, {
        ...cluster.context,
        fieldManager: { name: 'ann', subresource: '' },
      }),
    );
    expect(server.asked).toHaveLength(1);
  });

  test('is called even if a webhook with the same name in another configuration has allowed the request', async () => {
    await using server = await WebhookServer.open((_question, path) => ({ allowed: !path.includes('strict') }));
    const strict = { url: `https://127.0.0.1:${server.port}/strict`, caBundle: server.caBundle };
    await cluster.put(validating, configuration('one', webhook(server)));
    await cluster.put(validating, configuration('two', webhook({ client: strict })));
    await expect(create('a')).rejects.toThrow('denied the request');
  });

  test('adds warnings and audit annotations', async () => {
    await using server = await WebhookServer.open(() => ({
      allowed: true,
      warnings: ['use another one'],
      auditAnnotations: { seen: 'yes' },
    }));
    await cluster.put(validating, configuration('one', webhook(server)));
    await create('a');
    expect(cluster.warnings).toEqual(['use another one']);
    expect([...cluster.notes]).toEqual([['gate.example.com/seen', 'yes']]);
  });

  test('with an untrusted certificate is rejected', async () => {
    await using server = await WebhookServer.open(() => ({ allowed: true }));
    await using other = await WebhookServer.open(() => ({ allowed: true }));
    await cluster.put(
      validating,
      configuration('one', webhook({ client: { ...server.client, caBundle: other.caBundle } })),
    );
    expect((await rejection(create('a'))).message).toMatch(/failed calling webhook .*certificate/);
  });

  test('is called for CONNECT requests', async () => {
    await using server = await WebhookServer.open(({ object }) => ({ allowed: object.command[0] !== 'sh' }));
    const shells = { ...rule, operations: ['CONNECT'], resources: ['pods/exec'] };
    await cluster.put(validating, configuration('one', webhook(server, { rules: [shells] })));
    const connect = (command: string): Promise<void> => {
      const posted = { apiVersion: 'v1', kind: 'PodExecOptions', command: [command] };
      const name = { namespace: 'default', name: 'p' };
      const asked = { kind: cluster.registry.kinds.of('pods'), subresource: 'exec', name, posted };
      return cluster.registry.admitConnection(asked, cluster.context);
    };
    await connect('ls');
    expect((await rejection(connect('sh'))).message).toContain('denied the request');
  });

  test('is not called for webhook configurations', async () => {
    await using server = await WebhookServer.open(() => ({ allowed: false }));
    const all = { apiGroups: ['*'], apiVersions: ['*'], operations: ['*'], resources: ['*/*'] };
    await cluster.put(validating, configuration('one', webhook(server, { rules: [all] })));
    await cluster.objects.delete({ resource: validating, name: 'one' }, {}, cluster.context);
    expect(server.asked).toEqual([]);
  });
});

describe('a mutating webhook', () => {
  test('changes the stored object, which is still validated', async () => {
    await using server = await WebhookServer.open(({ name }) =>
      patched({ op: 'add', path: '/data', value: name === 'odd' ? { 'a b': '1' } : { added: 'yes' } }),
    );
    await cluster.put(mutating, configuration('one', webhook(server)));
    expect(await create('a')).toMatchObject({ metadata: { name: 'a' }, data: { added: 'yes' } });
    expect((await rejection(create('odd'))).message).toContain('data[a b]: Invalid value');
  });

  test('runs in the order of configuration names, and is reinvoked if it asks for that', async () => {
    const add = (key: string) => (review: { object: { data?: Record<string, string> } }) => {
      const { data } = review.object;
      return patched({ op: 'add', path: '/data', value: { ...data, [key]: String(Object.keys(data ?? {}).length) } });
    };
    await using first = await WebhookServer.open(add('first'));
    await using second = await WebhookServer.open(add('second'));
    await cluster.put(mutating, configuration('b', webhook(second)));
    await cluster.put(mutating, configuration('a', webhook(first, { reinvocationPolicy: 'IfNeeded' })));
    expect(await create('x')).toMatchObject({ data: { second: '1', first: '2' } });
    expect([first.asked.length, second.asked.length]).toEqual([2, 1]);
  });

  test('adds a container, which gets the container defaults', async () => {
    await using server = await WebhookServer.open(() =>
      patched({ op: 'add', path: '/spec/containers/-', value: { name: 'side', image: 'side:1' } }),
    );
    await cluster.put(mutating, configuration('one', webhook(server, { rules: [{ ...rule, resources: ['pods'] }] })));
    const pod = { metadata: { name: 'p' }, spec: { containers: [{ name: 'main', image: 'main:1' }] } };
    const made = await cluster.objects.create('pods', 'default', pod, cluster.context);
    const { containers, volumes } = made['spec'] as {
      readonly containers: readonly object[];
      readonly volumes: unknown;
    };
    expect(containers[1]).toMatchObject({
      name: 'side',
      imagePullPolicy: 'IfNotPresent',
      volumeMounts: [{ mountPath: '/var/run/secrets/kubernetes.io/serviceaccount' }],
    });
    expect(volumes).toHaveLength(1);
  });

  test('is reached through a Service, by way of the nodes of its pods', async () => {
    await using server = await WebhookServer.open(
      (_question, path) => patched({ op: 'add', path: '/data', value: { path } }),
      ['gate.default.svc'],
    );
    await cluster.put('services', { metadata: { name: 'gate' }, spec: { ports: [{ port: 443, targetPort: 8443 }] } });
    await cluster.put('pods', {
      metadata: { name: 'gate-1' },
      spec: { containers: [{ name: 'c', image: 'c:1' }], nodeName: 'n1' },
    });
    const withAddress = (pod: Pod) => ({ ...pod, status: { ...pod.status, podIP: '10.244.0.5' } });
    const place = { namespace: 'default', name: 'gate-1' };
    await cluster.registry.modify(resources.pods, place, 'status', withAddress, cluster.context);
    await cluster.put('endpointslices.discovery.k8s.io', {
      metadata: { name: 'gate-1', labels: { 'kubernetes.io/service-name': 'gate' } },
      addressType: 'IPv4',
      ports: [{ port: server.port }],
      endpoints: [
        {
          addresses: ['10.244.0.5'],
          conditions: { ready: true },
          targetRef: { kind: 'Pod', namespace: 'default', name: 'gate-1' },
        },
      ],
    });
    const service = { name: 'gate', namespace: 'default', path: '/mutate' };
    await cluster.put(mutating, configuration('one', webhook({ client: { service, caBundle: server.caBundle } })));
    expect(await create('a')).toMatchObject({ data: { path: '/mutate?timeout=10s' } });
  });
});

test('the patch null, which Go writes for an empty list, changes nothing', async () => {
  await using server = await WebhookServer.open(() => ({ allowed: true, patchType: 'JSONPatch', patch: btoa('null') }));
  await cluster.put(mutating, configuration('one', webhook(server)));
  expect(await create('same', { a: 'b' })).toMatchObject({ data: { a: 'b' } });
});
