import { fieldErrorText, resources, validateCreate } from '@berth/api';
import { describe, expect, test } from 'vitest';
import { createdObject, createErrors, updated } from '../../../test/support/api/created-object.ts';

const { deviceClasses, resourceClaims, resourceSlices } = resources;
const exactly = { deviceClassName: 'gpu.example.com' };

function claimErrors(devices: object): readonly string[] {
  return createErrors(resourceClaims, { metadata: { name: 'gpu', namespace: 'default' }, spec: { devices } });
}

describe('a ResourceClaim', () => {
  test('requests one device by default', () => {
    const claim = createdObject(resourceClaims, { spec: { devices: { requests: [{ name: 'gpu', exactly }] } } });
    expect(claim.spec.devices?.requests?.[0]?.exactly).toEqual({ ...exactly, allocationMode: 'ExactCount', count: 1 });
  });

  test.each([
    [{ requests: [{ name: 'gpu' }] }, /requests\[0\]: Required value: exactly one of `exactly` or `firstAvailable`/],
    [{ requests: [{ name: 'gpu', exactly: { ...exactly, allocationMode: 'All', count: 2 } }] }, /exactly\.count: /],
    [{ requests: [{ name: 'gpu', exactly: { ...exactly, selectors: [{ cel: { expression: 'a ==' } }] } }] }, /compil/],
    [{ requests: [{ name: 'gpu', exactly }], config: [{ requests: ['gpu'] }] }, /config\[0\]\.opaque: Required value/],
    [
      { requests: [{ name: 'gpu', exactly }], constraints: [{ requests: ['nic'], matchAttribute: 'a.example/numa' }] },
      /constraints\[0\]\.requests\[0\]: Invalid value: "nic": must be the name of a request in the claim/,
    ],
  ])('%j is rejected', (devices, fault) => {
    expect(claimErrors(devices).join('\n')).toMatch(fault);
  });

  test('may refer to a subrequest, and is immutable', () => {
    const requests = [{ name: 'gpu', firstAvailable: [{ name: 'large', ...exactly }] }];
    const constraints = [{ requests: ['gpu/large'], matchAttribute: 'gpu.example.com/numa' }];
    expect(claimErrors({ requests, constraints })).toEqual([]);
    const metadata = { name: 'gpu', namespace: 'default' };
    const claim = createdObject(resourceClaims, { metadata, spec: { devices: { requests } } });
    const other = { metadata, spec: { devices: { requests: [{ name: 'gpu', exactly }] } } };
    expect(updated(resourceClaims, claim, other).errors).toEqual([
      expect.stringMatching(/^spec: Invalid value: .*field is immutable/),
    ]);
  });
});

test('a ResourceSlice selects its nodes in exactly one way', () => {
  const pool = { name: 'node-1', generation: 1, resourceSliceCount: 1 };
  const devices = [{ name: 'gpu-0', attributes: { model: { string: 'a' } }, capacity: { memory: { value: '80Gi' } } }];
  const spec = { driver: 'gpu.example.com', pool, devices };
  const errors = (place: object): string =>
    createErrors(resourceSlices, { metadata: { name: 'a' }, spec: { ...spec, ...place } }).join('\n');
  expect(errors({ nodeName: 'node-1' })).toBe('');
  expect(errors({})).toMatch(/spec: Required value: exactly one of `nodeName`/);
  expect(errors({ nodeName: 'node-1', allNodes: true })).toMatch(/multiple fields are set/);
});

test('a DeviceClass selects devices by an expression', () => {
  const made = createdObject(deviceClasses, {
    metadata: { name: 'gpu.example.com' },
    spec: { selectors: [{ cel: { expression: 'device.driver == "a"' } }] },
  });
  expect(validateCreate(deviceClasses, made).map(fieldErrorText)).toEqual([]);
});
