import { type Mutant, mutant } from './mutant.ts';

/** Bugs in the registry, for the cluster simulation. */
export const registryMutants: readonly Mutant[] = [
  mutant('B6', 'the cache keeps objects that were deleted before a relist', [
    'registry/src/cache/object-cache.ts',
    'if (!present.has(',
    'if (!this.#synced && !present.has(',
  ]),
  mutant('B7', "a write is rejected on the basis of a follower's stale state", [
    'registry/src/write/guarded-write.ts',
    "verdict.kind !== 'reject' && verdict.kind !== 'keep'",
    "verdict.kind !== 'keep'",
  ]),
  mutant('B8', 'the writes of a deposed leader are not fenced', [
    'registry/src/write/guarded-write.ts',
    '{ fence: context.fence }',
    '{}',
  ]),
  mutant('B9', 'concurrent evictions exceed a disruption budget', [
    'registry/src/write/evict-pod.ts',
    'disruptionsAllowed: disruptionsAllowed - 1',
    'disruptionsAllowed',
  ]),
  mutant('B10', 'an object can be created in a namespace that was deleted after the admission check', [
    'registry/src/admission/namespace-lifecycle.ts',
    "additionalOps.addCondition({ key, target: 'mod', is: '=', revision: kv.modRevision });",
    '',
  ]),
  mutant('B11', 'two servers can allocate the same pod CIDR, cluster IP or node port', [
    'registry/src/transaction/allocation-pool.ts',
    "is: '=', version: 0",
    "is: '<', version: 2",
  ]),
  mutant('B12', 'writes through different servers exceed a quota', [
    'registry/src/admission/resource-quotas.ts',
    "is: '=', revision: kv.modRevision",
    "is: '>', revision: kv.modRevision - 1",
  ]),
  mutant('D6', 'a relist of the cache ignores updates of objects that it already has', [
    'registry/src/cache/object-cache.ts',
    'return known?.metadata.resourceVersion !== String(kv.modRevision);',
    'return known === undefined;',
  ]),
  mutant('D7', 'an eviction does not decrement the disruptions that the budget allows', [
    'registry/src/write/evict-pod.ts',
    'disruptionsAllowed: disruptionsAllowed - 1, disruptedPods',
    'disruptionsAllowed, disruptedPods',
  ]),
  mutant('D8', 'a deletion with a grace period of zero ignores finalizers', [
    'registry/src/write/delete-object.ts',
    'if (graceSeconds === 0 && finalizers.length === 0 &&',
    'if (graceSeconds === 0 && (finalizers.length === 0 || request.gracePeriodSeconds === 0) &&',
  ]),
  mutant('D9', 'the condition of an allocation checks a key without the prefix of the pool', [
    'registry/src/transaction/allocation-pool.ts',
    "compare: { key, target: 'version', is: '=', version: 0 },",
    "compare: { key: item, target: 'version', is: '=', version: 0 },",
  ]),
  mutant('D10', 'deleting a Service does not release its node ports', [
    'registry/src/allocation/service-allocation.ts',
    'for (const port of nodePortsOf(spec)) pools.nodePorts.free(additionalOps, port);',
    '',
  ]),
  mutant('D11', 'the first write of a quota chain is not conditional on the revision of the quota', [
    'registry/src/admission/resource-quotas.ts',
    "if (ahead === undefined) additionalOps.addCondition({ key, target: 'mod', is: '=', revision: kv.modRevision });\n        else additionalOps",
    'if (ahead !== undefined) additionalOps',
  ]),
  mutant('D12', 'a creation is not conditional on its namespace being unchanged', [
    'registry/src/admission/namespace-lifecycle.ts',
    "additionalOps.addCondition({ key, target: 'mod', is: '=', revision: kv.modRevision });",
    '',
  ]),
  mutant('P10', 'a deleted Service keeps its addresses allocated', [
    'registry/src/transaction/allocation-pool.ts',
    "return { kind: 'delete', from: this.#prefix + item };",
    "return { kind: 'delete', from: item };",
  ]),
];
