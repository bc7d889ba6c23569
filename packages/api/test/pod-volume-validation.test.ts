import { expect, test } from 'vitest';
import { container, errorsOf } from '../../../test/support/api/sample-specs.ts';

const withVolume = (source: object, mount: object = {}) =>
  errorsOf({
    volumes: [{ name: 'v', ...source }],
    containers: [{ ...container, volumeMounts: [{ name: 'v', mountPath: '/v', ...mount }] }],
  });

const certificate = { signerName: 'example.com/mesh', keyType: 'ECDSAP256', keyPath: 'key' };

test.each<[object, string]>([
  [
    { emptyDir: {}, hostPath: { path: '/x' } },
    'volumes[0].hostPath: Forbidden: may not specify more than 1 volume type',
  ],
  [{ nfs: { server: 's' } }, 'volumes[0].nfs.path: Required value'],
  [{ cephfs: { monitors: ['m'] } }, 'volumes[0].cephfs: Forbidden: network volumes are not served by Berth yet'],
  [{ persistentVolumeClaim: { claimName: '' } }, 'volumes[0].persistentVolumeClaim.claimName: Required value'],
  [{ ephemeral: {} }, 'volumes[0].ephemeral.volumeClaimTemplate: Required value'],
  [
    { ephemeral: { volumeClaimTemplate: { spec: { accessModes: ['ReadWriteOnce'] } } } },
    'volumes[0].ephemeral.volumeClaimTemplate.spec.resources[storage]: Required value',
  ],
  [{ csi: {} }, 'volumes[0].csi.driver: Required value'],
  [{ hostPath: { path: '/a/../b' } }, 'volumes[0].hostPath.path: Invalid value: "/a/../b": must not contain \'..\''],
  [{ hostPath: { path: '/a', type: 'Pipe' } }, 'volumes[0].hostPath.type: Unsupported value: "Pipe"'],
  [{ emptyDir: { medium: 'HugePages' } }, 'volumes[0].emptyDir.medium: Forbidden: huge pages are not served'],
  [{ configMap: {} }, 'volumes[0].configMap.name: Required value'],
  [{ secret: {} }, 'volumes[0].secret.secretName: Required value'],
  [
    { secret: { secretName: 's', items: [{ key: 'k', path: '../x' }] } },
    'volumes[0].secret.items[0].path: Invalid value: "../x": must not contain \'..\'',
  ],
  [
    { configMap: { name: 'c', items: [{ key: 'k', path: '/x' }] } },
    'volumes[0].configMap.items[0].path: Invalid value: "/x": must be a relative path',
  ],
  [{ configMap: { name: 'c', items: [{ path: 'x' }] } }, 'volumes[0].configMap.items[0].key: Required value'],
  [
    { configMap: { name: 'c', defaultMode: 0o1000 } },
    'volumes[0].configMap.defaultMode: Invalid value: 512: must be a number between 0 and 0777 (octal), both inclusive',
  ],
  [{ downwardAPI: { items: [{ path: 'x' }] } }, 'volumes[0].downwardAPI.items[0]: Required value'],
  [
    { downwardAPI: { items: [{ path: 'x', resourceFieldRef: { resource: 'limits.cpu' } }] } },
    'volumes[0].downwardAPI.items[0].resourceFieldRef.containerName: Required value',
  ],
  [
    { projected: { sources: [{ serviceAccountToken: { path: 't', expirationSeconds: 1 } }] } },
    'volumes[0].projected.sources[0].serviceAccountToken.expirationSeconds: Invalid value: 1: must be between 600 and 4294967296, inclusive',
  ],
  [
    { projected: { sources: [{ clusterTrustBundle: { path: 'ca' } }] } },
    'volumes[0].projected.sources[0].clusterTrustBundle: Required value: either name or signerName must be specified',
  ],
  [
    { projected: { sources: [{ clusterTrustBundle: { path: 'ca', name: 'a', labelSelector: {} } }] } },
    'volumes[0].projected.sources[0].clusterTrustBundle.labelSelector: Invalid value: {}: labelSelector must be unset if name is specified',
  ],
  [
    { projected: { sources: [{ clusterTrustBundle: { path: 'ca', name: 'a.b:c:D' } }] } },
    'volumes[0].projected.sources[0].clusterTrustBundle.name: Invalid value: "a.b:c:D": not a valid clustertrustbundlename: ',
  ],
  [
    { projected: { sources: [{ clusterTrustBundle: { path: '../ca', name: 'a' } }] } },
    'volumes[0].projected.sources[0].clusterTrustBundle.path: Invalid value: "../ca": must not contain',
  ],
  [
    { projected: { sources: [{ podCertificate: { ...certificate, keyType: 'DSA' } }] } },
    'volumes[0].projected.sources[0].podCertificate.keyType: Unsupported value: "DSA"',
  ],
  [
    { projected: { sources: [{ podCertificate: { ...certificate, maxExpirationSeconds: 3599 } }] } },
    'volumes[0].projected.sources[0].podCertificate.maxExpirationSeconds: Invalid value: 3599: if provided, maxExpirationSeconds must be >= 3600',
  ],
  [
    { projected: { sources: [{ podCertificate: { ...certificate, maxExpirationSeconds: 7862401 } }] } },
    'volumes[0].projected.sources[0].podCertificate.maxExpirationSeconds: Invalid value: 7862401: if provided, maxExpirationSeconds must be <= 7862400',
  ],
  [
    { projected: { sources: [{ podCertificate: { ...certificate, userAnnotations: { a: 'b' } } }] } },
    'volumes[0].projected.sources[0].podCertificate.userAnnotations: Invalid value: "a": must be a domain-prefixed key',
  ],
  [
    { projected: { sources: [{ podCertificate: { ...certificate, keyPath: '' } }] } },
    'volumes[0].projected.sources[0].podCertificate: Required value: specify at least one of credentialBundlePath, keyPath, and certificateChainPath',
  ],
  [
    { projected: { sources: [{ podCertificate: { ...certificate, certificateChainPath: 'key' } }] } },
    'volumes[0].projected: Invalid value: "key": conflicting duplicate paths',
  ],
])('a volume with %j: %s', (source, fault) => {
  const errors = withVolume(source);
  expect(errors).toHaveLength(1);
  expect(errors[0]).toContain(`spec.${fault}`);
});

test.each<[object, string]>([
  [{ mountPath: '' }, 'mountPath: Required value'],
  [{ subPath: '/x' }, 'subPath: Invalid value: "/x": must be a relative path'],
  [{ subPath: 'a/../..' }, 'subPath: Invalid value: "a/../..": must not contain \'..\''],
  [
    { subPath: 'a', subPathExpr: '$(A)' },
    'subPathExpr: Invalid value: "$(A)": subPathExpr and subPath are mutually exclusive',
  ],
  [
    { mountPropagation: 'Bidirectional' },
    'mountPropagation: Forbidden: Bidirectional mount propagation is available only to privileged containers',
  ],
  [{ recursiveReadOnly: 'Enabled' }, 'recursiveReadOnly: Forbidden: may only be specified when readOnly is true'],
  [
    { recursiveReadOnly: 'IfPossible', readOnly: true, mountPropagation: 'HostToContainer' },
    'recursiveReadOnly: Forbidden: may only be specified when mountPropagation is None or not specified',
  ],
])('a mount with %j: %s', (mount, fault) => {
  const errors = withVolume({ emptyDir: {} }, mount);
  expect(errors).toHaveLength(1);
  expect(errors[0]).toContain(`spec.containers[0].volumeMounts[0].${fault}`);
});

test('two mounts may not have one path', () => {
  const volumeMounts = [
    { name: 'v', mountPath: '/v' },
    { name: 'v', mountPath: '/v', subPath: 'x' },
  ];
  const spec = { volumes: [{ name: 'v' }], containers: [{ ...container, volumeMounts }] };
  expect(errorsOf(spec)).toEqual(['spec.containers[0].volumeMounts[1].mountPath: Invalid value: "/v": must be unique']);
});

test('two volumes may not have one name', () => {
  expect(errorsOf({ volumes: [{ name: 'v' }, { name: 'v' }] })).toEqual(['spec.volumes[1].name: Duplicate value: "v"']);
});

test.each([
  ['raw', '/dev/b', undefined],
  ['scratch', '/dev/b', 'name: Invalid value: "scratch": can only use volume source type of PersistentVolumeClaim'],
  ['files', '/dev/b', 'name: Invalid value: "files": must not already exist in volumeMounts'],
  ['first', '/dev/b', 'name: Invalid value: "first": must be unique'],
  ['raw', '/files', 'devicePath: Invalid value: "/files": must not already exist as a path in volumeMounts'],
  ['raw', '/dev/../b', 'devicePath: Invalid value: "/dev/../b": must not contain'],
])('volume %s as the device %s: %s', (name, devicePath, fault) => {
  const claims = ['first', 'raw', 'files'].map((claimName) => ({
    name: claimName,
    persistentVolumeClaim: { claimName },
  }));
  const volumeDevices = [
    { name: 'first', devicePath: '/dev/a' },
    { name, devicePath },
  ];
  const containers = [{ ...container, volumeDevices, volumeMounts: [{ name: 'files', mountPath: '/files' }] }];
  const errors = errorsOf({ volumes: [...claims, { name: 'scratch', emptyDir: {} }], containers });
  expect(errors).toEqual(fault === undefined ? [] : [expect.stringContaining(`volumeDevices[1].${fault}`)]);
});
