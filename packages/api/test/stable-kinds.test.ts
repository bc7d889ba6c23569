import { encodeObject, fieldErrorText, type Kind, kindOfName, kinds, objectWarnings, validateCreate } from '@berth/api';
import { expect, test } from 'vitest';
import { createdObject, createErrors, updated } from '../../../test/support/api/created-object.ts';
import { sampleBody, sampleName } from '../../../test/support/api/sample-objects.ts';
import { template, workload } from '../../../test/support/api/sample-specs.ts';

function kindNamed(name: string) {
  const kind = kindOfName(name);
  if (kind === undefined) throw new Error(`unknown kind ${name}`);
  return kind;
}

function bodyOf(nameOrKind: string | Kind, more: object = {}): object {
  const type = typeof nameOrKind === 'string' ? kindNamed(nameOrKind) : nameOrKind;
  const { namespaced } = type;
  const place = { name: sampleName(type, 'web'), ...(namespaced ? { namespace: 'default' } : {}) };
  return { metadata: place, ...sampleBody(type), ...more };
}

test.each(kinds)('a small $kind is taken, and comes back as it was stored', (kind) => {
  const object = createdObject(kind, bodyOf(kind));
  expect(validateCreate(kind, object).map(fieldErrorText)).toEqual([]);
  const stored = JSON.parse(new TextDecoder().decode(encodeObject(kind, object))) as object;
  expect(createdObject(kind, stored)).toEqual(object);
});

test.each([
  ['pdb', { spec: { minAvailable: 1, maxUnavailable: 1 } }, /cannot be both set/],
  ['pdb', { spec: { minAvailable: '1 of 3' } }, /a valid percent string/],
  ['role', { rules: [{ verbs: ['get'], nonResourceURLs: ['/healthz'] }] }, /cannot apply to non-resource URLs/],
  ['role', { rules: [{ verbs: ['get'], resources: ['pods'] }] }, /rules\[0\]\.apiGroups: Required value/],
  [
    'clusterrolebinding',
    { subjects: [{ kind: 'ServiceAccount', name: 'a' }] },
    /subjects\[0\]\.namespace: Required value/,
  ],
  ['pc', { value: 2_000_000_000 }, /maximum allowed value of a user defined priority/],
  ['netpol', { spec: { podSelector: {}, ingress: [{ from: [{}] }] } }, /must specify a peer/],
  ['ingress', { spec: {} }, /either `defaultBackend` or `rules` must be specified/],
  [
    'ingress',
    {
      spec: {
        rules: [{ http: { paths: [{ path: '/', backend: { service: { name: 'web', port: { number: 80 } } } }] } }],
      },
    },
    /pathType: Required value/,
  ],
  ['pv', { spec: { capacity: { storage: '1Gi' }, accessModes: ['ReadWriteOnce'] } }, /must specify a volume type/],
  ['pvc', { spec: { accessModes: ['ReadWriteOnce'] } }, /spec\.resources\[storage\]: Required value/],
  ['sts', { spec: { ...workload, selector: { matchLabels: { app: 'other' } } } }, /does not match template `labels`/],
  [
    'ds',
    { spec: { ...workload, updateStrategy: { rollingUpdate: { maxSurge: 1, maxUnavailable: 1 } } } },
    /may not be set when maxUnavailable is non-zero/,
  ],
  ['job', { spec: { template } }, /restartPolicy: Unsupported value: "Always"/],
  ['cronjob', { spec: { schedule: '61 * * * *', jobTemplate: { spec: { template } } } }, /"61" is not a valid minute/],
  [
    'hpa',
    { spec: { scaleTargetRef: { kind: 'Deployment', name: 'web' }, minReplicas: 3, maxReplicas: 2 } },
    /`minReplicas`/,
  ],
  [
    'limits',
    { spec: { limits: [{ type: 'Container', min: { cpu: '2' }, max: { cpu: '1' } }] } },
    /greater than max value/,
  ],
] as const)('a %s with %j is rejected', (name, more, fault) => {
  expect(createErrors(kindNamed(name), bodyOf(name, more)).join('\n')).toMatch(fault);
});

test.each([
  ['rolebinding', { roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'Role', name: 'other' } }],
  ['pc', { value: 7 }],
  ['sc', { provisioner: 'example.com/other' }],
  ['sts', { spec: { ...workload, serviceName: 'other' } }],
  ['pvc', { spec: { accessModes: ['ReadWriteMany'], resources: { requests: { storage: '1Gi' } } } }],
  ['pvc', { spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Mi' } } } }],
  ['job', { spec: { template: { spec: { containers: [{ name: 'b', image: 'b:1' }], restartPolicy: 'Never' } } } }],
] as const)('a %s does not change to %j', (name, change) => {
  const kind = kindNamed(name);
  const old = createdObject(kind, bodyOf(name));
  expect(updated(kind, old, bodyOf(name, change)).errors).not.toEqual([]);
});

test("a claim's class and volume can be set once, and a bound claim can be expanded", () => {
  const kind = kindNamed('pvc');
  const spec = (storage: string, more: object = {}) => ({
    spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage } }, ...more },
  });
  const chosen = { storageClassName: 'fast', volumeName: 'disk-1' };
  const pending = createdObject(kind, bodyOf('pvc', spec('1Gi')));
  expect(updated(kind, pending, bodyOf('pvc', spec('1Gi', chosen))).errors).toEqual([]);
  expect(updated(kind, pending, bodyOf('pvc', spec('2Gi'))).errors).toHaveLength(1);
  const bound = { ...createdObject(kind, bodyOf('pvc', spec('1Gi', chosen))), status: { phase: 'Bound' } };
  expect(updated(kind, bound, bodyOf('pvc', spec('2Gi', chosen))).errors).toEqual([]);
  expect(updated(kind, bound, bodyOf('pvc', spec('1Gi', { ...chosen, volumeName: 'disk-2' }))).errors).toHaveLength(1);
});

test('the source of a PersistentVolume is immutable', () => {
  const kind = kindNamed('pv');
  const spec = { accessModes: ['ReadWriteOnce'], capacity: { storage: '1Gi' } };
  const old = createdObject(kind, bodyOf('pv', { spec: { ...spec, hostPath: { path: '/a' } } }));
  expect(updated(kind, old, bodyOf('pv', { spec: { ...spec, hostPath: { path: '/b' } } })).errors).toEqual([
    'spec.persistentvolumesource: Forbidden: spec.persistentvolumesource is immutable after creation',
  ]);
});

test('containers of a StatefulSet mount the claims of its templates by name', () => {
  const volumeMounts = ['data', 'other'].map((name) => ({ name, mountPath: `/${name}` }));
  const claim = { metadata: { name: 'data' }, spec: { accessModes: ['ReadWriteOnce'] } };
  const mounting = { ...template, spec: { containers: [{ name: 'db', image: 'db:1', volumeMounts }] } };
  const body = bodyOf('sts', { spec: { ...workload, template: mounting, volumeClaimTemplates: [claim] } });
  expect(createErrors(kindNamed('sts'), body)).toEqual([
    'spec.template.spec.containers[0].volumeMounts[1].name: Not found: "other"',
  ]);
});

test('a Job without a selector finds its pods by its own uid', () => {
  const body = { ...bodyOf('job'), metadata: { name: 'web', namespace: 'default', uid: 'u-1' } };
  const own = { 'batch.kubernetes.io/controller-uid': 'u-1' };
  expect(createdObject(kindNamed('job'), body)).toMatchObject({
    spec: { selector: { matchLabels: own }, template: { metadata: { labels: { ...own, 'job-name': 'web' } } } },
  });
});

test('creating an object that nothing acts on yet causes a warning', () => {
  const kind = kindNamed('deviceclasses');
  expect(objectWarnings(kind, createdObject(kind, bodyOf('deviceclasses')))).toEqual([
    'DeviceClass objects are stored, but dynamic resource allocation is not supported yet',
  ]);
});
